/** Tells an operator why an empty directory waits or does not start. */
import { shellCommand } from "@quorate/api";
import { hexId } from "@quorate/base";
import type { MemberOptions } from "@quorate/member";
import { witnessFilePath } from "@quorate/datadir";
import type { Obstacle } from "./start-decision.ts";

export function obstacleText(options: MemberOptions, obstacle: Obstacle): string {
  if (obstacle.kind === "not-admitted") {
    return "--rejoin: the cluster has no member with this name or peer URL; add one with 'quoratectl member add'";
  }
  if (obstacle.kind === "no-cluster-yet") {
    return (
      "the other members have not formed a cluster yet, and this one has --initial-cluster-state existing. A new cluster " +
      "needs the state new on a majority of its members"
    );
  }
  if (obstacle.kind === "silent-members") {
    const members = obstacle.names.map((name) => `${name} at ${options.initialCluster.get(name)?.join(",")}`);
    return (
      `no answer yet from ${members.join(" and ")}. A new cluster begins when all its members have started, because a ` +
      "silent one may have the data of this cluster. Start the missing members, or check their URLs. If you are sure that " +
      "this cluster has never had data, start the running members with --bootstrap-with-majority" +
      obstacle.errors.map((error) => `. Connections fail to ${error}`).join("")
    );
  }
  const { peer } = obstacle;
  const other = `the member at ${peer.urls.join(",")}`;
  const [url = "CLIENT_URL"] = peer.cluster?.members.flatMap(({ clientUrls }) => clientUrls) ?? [];
  switch (obstacle.kind) {
    case "added":
      return `a running cluster waits for this member: 'member add' gave it the ID ${hexId(obstacle.id)}; start with --initial-cluster-state=existing`;
    case "lost":
      return peer.finding === undefined
        ? `member ${hexId(obstacle.id)} has already been bootstrapped: it is part of the running cluster, but --data-dir ` +
            "has no log; if its data is lost, start with --rejoin, or remove it with 'member remove' and add it again"
        : "the cluster knows another disk for this member, but has no quorum; start its other members, and if they are " +
            "lost for good, run 'quoratectl doctor' for the way back";
    case "other-token":
      return (
        `${other} still runs a cluster with another --initial-cluster-token, in which this machine was member ` +
        `${hexId(obstacle.id)}. To build a new, empty cluster, stop all members of the old one, and start them with the new ` +
        "token and empty directories. This member then goes on by itself. If you want no new cluster, this member has lost " +
        "its data: see docs/disaster-recovery.md"
      );
    case "other-cluster":
      return (
        `${other} in --initial-cluster has the data of another cluster, so this empty member bootstraps no second one. A longer ` +
        `--initial-cluster adds no members. To add this member to that cluster, run \`${shellCommand("quorate", "join", url, "--name", options.name)}\` with ` +
        "its other flags, but without those that begin with --initial-cluster. If the URL is wrong, correct the list"
      );
    case "silent-witness":
      return (
        `${other} had the data of a cluster at an earlier start, and does not answer now. This empty member bootstraps no second ` +
        "cluster. Start that member; this one can then enter its cluster with --rejoin or 'quorate join'. If that data is " +
        `gone for good and you want a new, empty cluster, remove ${witnessFilePath(options.dataDir)}`
      );
  }
}
