/** The settings of `cluster set` in a continuous backup. */
import { expect, test } from "vitest";
import { scopeOfTest } from "../library/support.ts";
import { ownBinary, runProgram, ServerCluster } from "../support/index.ts";
import { Operator, patient } from "./support.ts";

async function initialized(...flags: string[]) {
  const cluster = await ServerCluster.create(scopeOfTest(), { program: "quorate", members: 1 });
  const [member] = cluster.members;
  const line = [`--peers=${new URL(member.peerUrl).host}`, "--insecure"];
  member.flags = ["start", ...line, ...member.flags.filter((flag) => /^--(name|data-dir|listen-\w+-urls)=/.test(flag))];
  member.start();
  const { code, stderr } = await runProgram(ownBinary("quorate"), ["init", ...line, ...flags], patient);
  expect(code, stderr).toBe(0);
  return { member, operator: new Operator(scopeOfTest(), cluster.endpoints) };
}

test("a restore has each setting that verify has confirmed, even without a later write", {
  timeout: 180_000,
}, async () => {
  const { member, operator } = await initialized();
  const snapshotsOf = (agent): number => agent.tail().match(/saved a snapshot/g)?.length ?? 0;
  const first = operator.startAgent();
  await first.waitForOutput(/following the cluster/, patient.timeoutMs);
  await operator.ctl("cluster set replace-after=never");
  await operator.ctl("backup verify TARGET");
  await first.stop();
  expect(snapshotsOf(first)).toBe(2);

  await operator.ctl("cluster set compact-near-quota=off");
  expect(await operator.ctl("backup verify TARGET", 1)).toContain("lacks the latest change of the settings");
  const second = operator.startAgent();
  await operator.ctl("backup verify TARGET");
  await second.stop();

  const third = operator.startAgent();
  await operator.ctl("put k v");
  await operator.ctl("backup verify TARGET");
  await third.stop();
  expect([snapshotsOf(second), snapshotsOf(third)]).toEqual([1, 0]);
  await member.kill();

  const restored = await initialized("--from", operator.target);
  expect(await restored.operator.ctl("cluster get")).toMatch(/replace-after\W+never[^]*compact-near-quota\W+off/);
});
