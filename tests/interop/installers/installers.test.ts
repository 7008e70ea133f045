/**
 * First starts, restores and forced starts, in each order in which installers start members. The same steps run against
 * etcd and against Quorate, which must give each signal and each result that etcd gives.
 */
import { rmSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, test } from "vitest";
import {
  freePort,
  initialCluster,
  ownBinary,
  realBinary,
  runProgram,
  Scope,
  type ServerMember,
} from "../../support/index.ts";
import { Installer, type Order, orders, type Start } from "./installer.ts";

const etcdutl = realBinary("etcdutl-3.6");
const force = "--force-new-cluster";
const existing = "--initial-cluster-state=existing";

type Story = (installer: Installer, scope: Scope) => Promise<void>;

const wipe = ({ dataDir }: ServerMember): void => rmSync(dataDir, { recursive: true, force: true });

/** The starts of members that need each other for a quorum. */
const asQuorum = (members: readonly ServerMember[]): Start[] =>
  members.map((member, at) => ({ member, isEarly: 2 * (at + 1) <= members.length }));

/** @param lateCount this many of the last members have the state `existing`. */
async function firstStart(installer: Installer, count: number, lateCount = 0): Promise<ServerMember[]> {
  const members = await installer.create(count);
  for (const member of members.slice(count - lateCount)) member.flags.push(existing);
  await installer.start(asQuorum(members));
  await installer.use("first", members);
  return members;
}

/** Starts three members, saves a snapshot, and loses all their disks. */
async function loseCluster(installer: Installer, scope: Scope) {
  const members = await firstStart(installer, 3);
  const file = join(scope.dir("backup"), "snapshot.db");
  await installer.ctl(members[0], "snapshot", "save", file);
  await installer.kill(...members);
  members.forEach(wipe);
  const restore = async (flags: readonly string[]): Promise<void> => {
    const tool = installer.program === "quorate" ? ownBinary("quorateutl") : etcdutl;
    expect(await runProgram(tool, ["snapshot", "restore", file, ...flags])).toMatchObject({ code: 0 });
  };
  return { members, restore };
}

/** Starts the first member with `--force-new-cluster`, and adds the others again with empty directories. */
async function forceAndGrow(installer: Installer, label: string, members: readonly ServerMember[]): Promise<void> {
  const [survivor, ...others] = members;
  if (!survivor.flags.includes(force)) survivor.flags.push(force);
  const additions = others.map((member, at): Start => {
    wipe(member);
    member.flags.push(existing, `--initial-cluster=${initialCluster(members.slice(0, at + 2))}`);
    const announce = async (): Promise<boolean> => {
      const list = await installer.ctl(survivor, "member", "list");
      const isTurn = list.trim().split("\n").length === at + 1 && !list.includes("unstarted");
      if (isTurn) await installer.ctl(survivor, "member", "add", member.name, `--peer-urls=${member.peerUrl}`);
      return isTurn || list.includes(member.peerUrl);
    };
    return { member, announce };
  });
  await installer.start([{ member: survivor }, ...additions]);
  await installer.use(label, members);
}

const stories: Record<string, Story> = {
  "a first start": async (installer) => {
    await firstStart(installer, 3);
  },
  "a first start whose last member has the state existing": async (installer) => {
    await firstStart(installer, 3, 1);
  },
  "a first start of five whose last two have the state existing": async (installer) => {
    await firstStart(installer, 5, 2);
  },
  "a restore": async (installer, scope) => {
    const { members, restore } = await loseCluster(installer, scope);
    for (const { flags } of members)
      await restore(flags.filter((flag) => /^--(name|data-dir|initial-(advertise|cluster=|cluster-token))/.test(flag)));
    await installer.start(asQuorum(members));
    await installer.use("restored", members);
  },
  "a forced start after a restore without a name": async (installer, scope) => {
    const { members, restore } = await loseCluster(installer, scope);
    // The default is the port 2380, which another program on this machine may have.
    const url = `http://127.0.0.1:${await freePort()}`;
    const [first] = members;
    await restore([
      `--data-dir=${first.dataDir}`,
      `--initial-advertise-peer-urls=${url}`,
      `--initial-cluster=default=${url}`,
    ]);
    first.flags.push(force);
    await installer.start([{ member: first }]);
    await installer.use("forced", [first]);
  },
  "a forced start of one of three": async (installer) => {
    const members = await firstStart(installer, 3);
    await installer.kill(...members);
    await forceAndGrow(installer, "forced", members);
  },
  // Pacemaker's agent does this. The survivor never starts without the flag in between.
  "a forced start at each loss of the second machine": async (installer) => {
    const members = await firstStart(installer, 2);
    for (const label of ["forced-once", "forced-twice"]) {
      await installer.kill(...members);
      await forceAndGrow(installer, label, members);
    }
  },
};

async function run(story: Story, program: string, order: Order): Promise<string[]> {
  const scope = new Scope();
  const installer = new Installer(scope, program, order);
  try {
    await story(installer, scope);
    return installer.seen;
  } finally {
    await scope.close();
  }
}

describe.skipIf(etcdutl === undefined || process.platform !== "linux").each(orders)("members start %s", (order) => {
  test.each(Object.keys(stories))(`%s ends as with etcd if members start ${order}`, async (name) => {
    const withEtcd = await run(stories[name], "etcd-3.6", order);
    const withQuorate = await run(stories[name], "quorate", order);
    // Quorate may have more: a forced start of etcd can drop the last acknowledged write.
    expect(withEtcd.filter((result) => !withQuorate.includes(result))).toEqual([]);
  });
});
