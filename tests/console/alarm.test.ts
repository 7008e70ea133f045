import { AlarmAction, AlarmType } from "@quorate/api";
import { expect, test } from "vitest";
import { Operator } from "../backup/support.ts";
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
