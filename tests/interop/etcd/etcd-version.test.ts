/** `--etcd-version` raises a cluster, and real etcd takes over its directories. */
import { describe, expect, test } from "vitest";
import { scopeOfTest } from "../../library/support.ts";
import { ctlOk, realBinary, ServerCluster } from "../../support/index.ts";

const flag = "--etcd-version=3.7";
const ctlAt = ({ clientUrl }, words) => ctlOk(words.split(" "), { program: "etcdctl-3.7", endpoints: [clientUrl] });

async function expectVersions(members, expected) {
  for (const { clientUrl } of members)
    await expect
      .poll(async () => (await fetch(`${clientUrl}/version`)).json(), { timeout: 30_000, interval: 200 })
      .toMatchObject(expected);
}

async function restart(members, program, flags = []) {
  for (const member of members) {
    await member.stop();
    member.program = program;
    member.flags = [...member.flags.filter((one) => one !== flag), ...flags];
    member.start();
    await member.ready();
    expect(await ctlAt(member, "get k --print-value-only")).toBe("v\n");
  }
}

async function start(program, flags = []) {
  const { members } = await ServerCluster.start(scopeOfTest(), { program, flags });
  await ctlAt(members[0], "put k v");
  return members;
}

const risen = { etcdserver: "3.7.3", etcdcluster: "3.7.0", storage: "3.7.0" };
const programs = ["etcd-3.5", "etcd-3.6", "etcd-3.7", "etcdctl-3.7"];

describe.skipIf(programs.some((name) => realBinary(name) === undefined))("--etcd-version", () => {
  test("a new cluster with --etcd-version 3.7 reports that version, and etcd 3.7 opens its directories", async () => {
    const members = await start("quorate", [flag]);
    await expectVersions(members, risen);
    expect(await ctlAt(members[0], "endpoint status")).toContain(", 3.7.3, 3.7.0,");
    expect(await (await fetch(`${members[0].clientUrl}/metrics`)).text()).toContain('{server_version="3.7.3"} 1');
    await restart(members, "etcd-3.7");
  });

  test("a cluster of etcd 3.5 rises to 3.7 with its last member, and etcd 3.7 opens its directories", async () => {
    const members = await start("etcd-3.5");
    await expectVersions(members, { etcdcluster: "3.5.0" });
    await restart(members.slice(1), "quorate", [flag]);
    await expectVersions(members, { etcdcluster: "3.5.0" });
    await restart(members.slice(0, 1), "quorate", [flag]);
    await expectVersions(members, risen);
    await restart(members, "etcd-3.7");
  });

  test("a cluster that has risen to 3.7 returns to etcd 3.6 after a downgrade", async () => {
    const members = await start("quorate");
    await restart(members, "quorate", [flag]);
    await expectVersions(members, risen);
    await restart(members.slice(1), "quorate");
    await expectVersions(members, { etcdcluster: "3.7.0" });
    await ctlAt(members[0], "downgrade enable 3.6");
    await expectVersions(members, { etcdcluster: "3.6.0", storage: "3.6.0" });
    await restart(members, "etcd-3.6");
  });
});
