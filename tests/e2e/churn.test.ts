import { rmSync } from "node:fs";
import { afterEach, describe, expect, test } from "vitest";
import {
  ctl,
  ctlOk,
  pause,
  realBinary,
  scaled,
  Scope,
  ServerCluster,
  type ServerMember,
  waitFor,
} from "../support/index.ts";
import { KvClient } from "./support/kv-client.ts";
import { idOf, listedBy, onceHealthy, startAsPrinted } from "./support/members.ts";
import { Writers } from "./support/writers.ts";

const scope = new Scope();
afterEach(() => scope.close());

const writerPauseMs = scaled(50, 0);

async function storedAt(member: ServerMember, prefix: string): Promise<Map<string, string>> {
  const client = new KvClient(member.clientUrl);
  try {
    return await client.withPrefix(prefix);
  } finally {
    client.close();
  }
}

describe.skipIf(realBinary("etcdctl-3.4") === undefined)("membership changes under load", () => {
  const flags = ["--snapshot-count=200", "--snapshot-catchup-entries=50"];

  test("all three members are replaced one by one under load, the last one after a crash, and no acknowledged write is lost", {
    timeout: 120_000,
  }, async () => {
    const cluster = await ServerCluster.start(scope, { program: "quorate", flags });
    const old = [...cluster.members];
    const fresh: ServerMember[] = [];
    for (const _ of old) fresh.push(await cluster.join());
    const writers = new Writers(cluster.endpoints, "churn/", 8, writerPauseMs);
    scope.defer(() => writers.stop());
    for (const [i, leaving] of old.entries()) {
      const joining = fresh[i] as ServerMember;
      const contact = fresh[i - 1] ?? (old.find((member) => member !== leaving) as ServerMember);
      const args = ["member", "add", joining.name, "--learner", `--peer-urls=${joining.peerUrl}`];
      startAsPrinted(joining, await onceHealthy(args, contact), flags);
      const id = await idOf(contact, joining);
      const listed = { endpoints: [contact.clientUrl] };
      await waitFor("the promotion", () => ctlOk(["member", "promote", id], listed));
      const leavingId = await idOf(contact, leaving);
      if (i === old.length - 1) await leaving.kill();
      await onceHealthy(["member", "remove", leavingId], contact);
    }
    const count = writers.count;
    await waitFor("writes to continue", () => writers.count > count + 200);
    await writers.stop();
    for (const member of fresh) expect(writers.missingFrom(await storedAt(member, "churn/"))).toEqual([]);
    const names = (await listedBy(fresh[0] as ServerMember)).map(({ name, status }) => `${name} ${status}`);
    expect(names.sort()).toEqual(["m4 started", "m5 started", "m6 started"]);
    for (const member of old.slice(0, -1)) {
      await member.process.waitForExit();
      expect(member.process.output).toMatch(/the member has been permanently removed from the cluster/);
    }
    await Promise.all(fresh.map((member) => member.stop()));
  });

  test("after the leader is killed during a membership change, all members agree on the list, and no write is lost", {
    timeout: 120_000,
  }, async () => {
    const cluster = await ServerCluster.start(scope, { program: "quorate", flags: ["--strict-reconfig-check=false"] });
    const writers = new Writers(cluster.endpoints, "amid/", 8, writerPauseMs);
    scope.defer(() => writers.stop());
    await waitFor("the first writes", () => writers.count > 100);
    for (const [round, delayMs] of scaled([10, 40], [0, 10, 25, 40]).entries()) {
      const leader = await cluster.leader();
      const contact = cluster.members.find((member) => member !== leader) as ServerMember;
      const kind = round % 2 === 0 ? [] : ["--learner"];
      const args = ["member", "add", "late", ...kind, `--peer-urls=http://127.0.0.1:${round + 1}`];
      const change = ctl(args, { endpoints: [contact.clientUrl] });
      await pause(delayMs);
      await leader.kill();
      leader.start();
      await leader.ready();
      const outcome = await change;
      const lists = await waitFor("the members to agree", async () => {
        const all = await Promise.all(cluster.members.map((member) => listedBy(member)));
        return all.every((list) => JSON.stringify(list) === JSON.stringify(all[0])) ? all : undefined;
      });
      const late = lists[0]?.filter(({ status }) => status === "unstarted") ?? [];
      if (outcome.code === 0) expect(late).toHaveLength(1);
      for (const { id } of late) {
        await waitFor("the removal", () => ctlOk(["member", "remove", id], { endpoints: [contact.clientUrl] }));
      }
    }
    const count = writers.count;
    await waitFor("writes to continue", () => writers.count > count + 100);
    await writers.stop();
    for (const member of cluster.members) {
      expect(writers.missingFrom(await storedAt(member, "amid/"))).toEqual([]);
      expect(await listedBy(member)).toHaveLength(3);
    }
    await cluster.stop();
  });

  test("a member without its data cannot start under its old ID, but can be removed and added again", async () => {
    const cluster = await ServerCluster.start(scope, { program: "quorate", flags });
    const [contact, , lost] = cluster.members as [ServerMember, ServerMember, ServerMember];
    const id = await idOf(contact, lost);
    await ctlOk(["put", "k", "v"], { endpoints: cluster.endpoints });
    await lost.kill();
    rmSync(lost.dataDir, { recursive: true });

    lost.start();
    expect((await lost.process.waitForExit()).code).toBe(1);
    expect(lost.process.output).toMatch(new RegExp(`member ${id} has already been bootstrapped`));
    lost.flags = lost.flags.map((flag) =>
      flag.replace("--initial-cluster-state=new", "--initial-cluster-state=existing"),
    );
    lost.start();
    expect((await lost.process.waitForExit()).code).toBe(1);
    expect(lost.process.output).toMatch(new RegExp(`member ${id} already started.*member remove ${id}`));

    await waitFor("the removal", () => ctlOk(["member", "remove", id], { endpoints: [contact.clientUrl] }));
    await onceHealthy(["member", "add", lost.name, `--peer-urls=${lost.peerUrl}`], contact);
    lost.start();
    await lost.ready();
    expect(await idOf(contact, lost)).not.toBe(id);
    expect(await ctlOk(["get", "k", "--print-value-only"], { endpoints: [lost.clientUrl] })).toBe("v\n");
    await cluster.stop();
  });
});
