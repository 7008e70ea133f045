import { hexId, type Logger } from "@quorate/base";
import type { Member } from "@quorate/member";
import type { ServerConfig } from "@quorate/config";

const short = (version: string): string => version.replace(/\.0$/, "");

const noEffectText =
  "--etcd-version 3.6 has no effect, because the cluster has risen to 3.7; to lower it, run `quoratectl downgrade enable 3.6`";

/** Logs the cluster version now and after each change. The messages are etcd's, because tools wait for them. */
export function logClusterVersion(member: Member, config: ServerConfig, logger: Logger): void {
  const facts = { "cluster-id": hexId(member.clusterId), "local-member-id": hexId(member.id) };
  const enabled = (version: string): void => {
    logger.log("info", "enabled capabilities for version", { "cluster-version": short(version) });
    // A refusal would stop each member at its next restart, and a downgrade needs all of them.
    if (config.isEtcdVersionGiven && member.version !== config.etcdVersion) logger.log("warn", noEffectText);
  };
  let known = member.stateMachine.membership.clusterVersion;
  if (known !== "") enabled(known);
  member.storage.events.onClusterVersion = (version) => {
    if (known === "") {
      logger.log("info", "set initial cluster version", { ...facts, "cluster-version": short(version) });
    } else {
      logger.log("info", "updated cluster version", { ...facts, from: short(known), to: short(version) });
    }
    known = version;
    enabled(version);
  };
}
