/** With etcd's flags, a bootstrap waits until each listed member has shown that it has no data. */
import { expect, test } from "vitest";
import { scopeOfTest } from "../library/support.ts";
import { pause, realBinary, ServerCluster } from "../support/index.ts";
import { expectKey, put, startThree, stopsWith, wipe } from "./support/lost-disks.ts";

const waitsFor = (member, name) =>
  member.process.waitForOutput(RegExp(`no answer yet from ${name} at [^ ]+ A new cluster.*--bootstrap-with-majority`));

test("two wiped members serve no empty store while the third is down, and refuse when it returns", async () => {
  const { m1, m2, m3 } = await startThree(scopeOfTest());
  await put(m1, "acknowledged");
  await expectKey(m3, "acknowledged");
  await Promise.all([m1.kill(), m2.kill(), m3.kill()]);
  for (const member of [m1, m2]) {
    wipe(member);
    member.start();
  }
  await Promise.all([waitsFor(m1, "m3"), waitsFor(m2, "m3")]);
  await pause(2000);
  for (const { clientUrl } of [m1, m2]) expect((await fetch(`${clientUrl}/health`)).status).toBe(503);
  m3.start();
  for (const member of [m1, m2]) expect(await stopsWith(member, 1)).toContain("has already been bootstrapped");
});

test("with --bootstrap-with-majority, two members form their cluster, and the third one needs no flag later", async () => {
  const [m1, m2, m3] = (await ServerCluster.create(scopeOfTest(), { program: "quorate" })).members;
  for (const member of [m1, m2]) {
    member.flags.push("--bootstrap-with-majority");
    member.start();
  }
  await m1.ready();
  await put(m1, "early");
  await m2.kill();
  m3.start();
  await m3.ready();
  await expectKey(m3, "early");
});

test.for([
  ["quorate", "quorate", "quorate"],
  ["quorate", "etcd-3.4", "quorate"],
  ["etcd-3.7", "quorate", "etcd-3.7"],
  ["quorate", "quorate", "etcd-3.6"],
])("members that start one after the other form their cluster: %s, %s, %s", async (programs, { skip }) => {
  skip(
    programs.some((name) => name !== "quorate" && realBinary(name) === undefined),
    "etcd is missing",
  );
  const cluster = await ServerCluster.create(scopeOfTest(), { program: "quorate", members: programs });
  for (const member of cluster.members) {
    member.start();
    if (member !== cluster.members.at(-1))
      await member.process.waitForOutput(/no answer yet|serving peer traffic|starting server/);
  }
  await cluster.ready();
  await put(cluster.members[0], "k");
  for (const member of cluster.members) await expectKey(member, "k");
});
