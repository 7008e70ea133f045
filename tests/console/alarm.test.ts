import { AlarmAction, AlarmType } from "@quorate/api";
import { expect, test } from "vitest";
import { Operator } from "../backup/support.ts";
import { canTrace, delaySyncs } from "../doctor/slow-fsyncs.ts";
import { keepWriting } from "../doctor/support.ts";
import { scopeOfTest } from "../library/support.ts";
import { hasBrowser, open, see, startCluster, startConsole } from "./support.ts";

test.runIf(hasBrowser)("the console's first page and backup verify name an alarm", { timeout: 120_000 }, async () => {
  const { cluster, etcd } = await startCluster({ program: "quorate", members: 1 });
  const { header } = await etcd.client.status();
  await etcd.client.alarm({ action: AlarmAction.ACTIVATE, memberId: header.memberId, alarm: AlarmType.NOSPACE });
  const page = await open((await startConsole(cluster)).url);
  await see(page.getByRole("heading", { level: 1 }), "An alarm stops all writes");
  await see(page, "Alarm: NOSPACE (m1)");

  const operator = new Operator(scopeOfTest(), cluster.endpoints);
  operator.startAgent();
  await operator.shipped(etcd.client);
  expect(await operator.ctl("backup verify TARGET")).toMatch(/warning +the database has the alarm NOSPACE/);
});

test.runIf(hasBrowser && canTrace)("the console says why writes stand still", { timeout: 120_000 }, async () => {
  const { cluster } = await startCluster({ program: "quorate", members: 2, syncs: true });
  const leader = await cluster.leader();
  const [hung] = cluster.members.filter((member) => member !== leader);
  const page = await open((await startConsole(cluster)).url);
  const strace = await delaySyncs(hung, 600_000);
  keepWriting([leader.clientUrl]);
  await see(page.getByRole("heading", { level: 1 }), "Writes stand still");
  await see(page, `${hung.name} is stalled (its disk hangs`);
  await strace.kill();
  await see(page.getByRole("heading", { level: 1 }), "The cluster writes");
});
