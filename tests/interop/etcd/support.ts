import { GrpcClient } from "@quorate/grpc";
import { KvClient } from "../../e2e/support/kv-client.ts";
import {
  allEtcdVersions,
  ctlOk,
  etcdVersions,
  realBinary,
  type ServerCluster,
  type ServerMember,
  statuses,
  waitFor,
} from "../../support/index.ts";

/** The versions of etcd for this scale, as far as they are installed. */
export const etcds: readonly string[] = etcdVersions.filter((name) => realBinary(name) !== undefined);

export const haveAllEtcds: boolean = allEtcdVersions.every((name) => realBinary(name) !== undefined);

export const haveCtl: boolean = realBinary("etcdctl-3.4") !== undefined;

/** Allows changes of members in quick succession. Otherwise etcd requires a pause of five seconds before each one. */
export const quickMemberChanges = "--strict-reconfig-check=false";

const urlsOf = (members: readonly ServerMember[]): string[] => members.map(({ clientUrl }) => clientUrl);

/** Returns flags for a short log, so that new members need a snapshot. etcd 3.4 and 3.5 always keep 5,000 entries. */
export const shortLog = (program: string): string[] =>
  program === "etcd-3.4" || program === "etcd-3.5"
    ? ["--snapshot-count=100"]
    : [
        "--snapshot-count=100",
        program === "etcd-3.6" ? "--experimental-snapshot-catchup-entries=10" : "--snapshot-catchup-entries=10",
      ];

/** Returns a client that sends requests as bytes. */
export function clientOf({ clientUrl }: ServerMember): GrpcClient {
  const { hostname, port } = new URL(clientUrl);
  return new GrpcClient({ target: { host: hostname, port: Number(port) } });
}

/** Runs etcdctl with the endpoints of some members. */
export const etcdctl = (members: readonly ServerMember[], ...args: string[]): Promise<string> =>
  ctlOk(args, { endpoints: urlsOf(members) });

/**
 * Waits until all members have the same revision. Returns it with the distinct hashes of their keys. One distinct hash
 * means that the members agree.
 */
export async function hashes(members: readonly ServerMember[]): Promise<{ revision: number; distinct: string[] }> {
  const endpoints = urlsOf(members);
  const revision = await waitFor("the members to be level", async () => {
    const all = await statuses({ endpoints });
    const own = new Set(all.map(({ revision: one }) => one));
    return own.size === 1 ? all[0]?.revision : undefined;
  });
  const said = await ctlOk(["endpoint", "hashkv", `--rev=${revision}`, "--write-out=json"], { endpoints });
  const parsed = JSON.parse(said) as { HashKV: { hash: number; compact_revision: number } }[];
  if (parsed.length !== members.length) throw new Error(`hashes of ${parsed.length} members: ${said}`);
  return {
    revision,
    distinct: [...new Set(parsed.map(({ HashKV }) => `${HashKV.hash} from ${HashKV.compact_revision}`))],
  };
}

/** Puts `count` keys with a prefix through one member, many at a time. */
export async function putMany(member: ServerMember, prefix: string, count: number, valueBytes = 16): Promise<void> {
  const client = new KvClient(member.clientUrl);
  const value = "v".repeat(valueBytes);
  let next = 0;
  const worker = async (): Promise<void> => {
    while (next < count) {
      const number = next;
      next += 1;
      await client.put(`${prefix}${String(number).padStart(6, "0")}`, `${value}${number}`, 20_000);
    }
  };
  try {
    await Promise.all(Array.from({ length: Math.min(64, count) }, worker));
  } finally {
    client.close();
  }
}

/** Returns all keys with a prefix, as stored on one member. */
export async function allKeys(member: ServerMember, prefix: string): Promise<Map<string, string>> {
  const client = new KvClient(member.clientUrl);
  try {
    return await client.withPrefix(prefix);
  } finally {
    client.close();
  }
}

/** Returns the ID of a member, in hexadecimal as for etcdctl. */
export async function hexIdOf(member: ServerMember): Promise<string> {
  const [status] = await statuses({ endpoints: [member.clientUrl] });
  return BigInt(status?.memberId ?? 0).toString(16);
}

/** Transfers the leadership to a member, and waits until all members of `cluster` know it. */
export async function transferLeadership(cluster: ServerCluster, target: ServerMember): Promise<void> {
  const id = await hexIdOf(target);
  await waitFor(
    `${target.name} (${target.program}) to lead`,
    async () => {
      const leader = await cluster.leader();
      if (leader !== target) await etcdctl([leader], "move-leader", id);
      const all = await statuses({ endpoints: urlsOf(cluster.running()) });
      return all.every(({ leaderId }) => BigInt(leaderId).toString(16) === id);
    },
    { intervalMs: 200, timeoutMs: 30_000 },
  );
}

/** Returns the line of `member list` with the peer URL of a member. */
export async function listed(asked: ServerMember, member: ServerMember): Promise<string | undefined> {
  const lines = (await etcdctl([asked], "member", "list")).split("\n");
  return lines.find((line) => line.includes(member.peerUrl));
}

/** Waits until `others` have applied the addition of a member. A new etcd ends if it asks one that has not. */
export async function waitUntilKnown(member: ServerMember, others: readonly ServerMember[]): Promise<void> {
  for (const { name, peerUrl } of others) {
    await waitFor(`${name} to know ${member.name}`, async () => {
      const response = await fetch(`${peerUrl}/members`, { signal: AbortSignal.timeout(2_000) });
      return (await response.text()).includes(member.peerUrl);
    });
  }
}

/**
 * Adds a member with `member add`, starts it, and waits until it is ready.
 *
 * @param options.member a member that `cluster.join` has prepared. Default: a new one.
 */
export async function addMember(
  cluster: ServerCluster,
  via: ServerMember,
  program: string,
  options: { readonly learner?: boolean; readonly name?: string; readonly member?: ServerMember } = {},
): Promise<ServerMember> {
  const member = options.member ?? (await cluster.join(options.name, program));
  const learner = options.learner === true ? ["--learner"] : [];
  await etcdctl([via], "member", "add", member.name, `--peer-urls=${member.peerUrl}`, ...learner);
  // Members that were removed must not be in the initial cluster of the new member.
  const fellows = (await etcdctl([via], "member", "list")).split("\n");
  const present = cluster.members.filter(({ peerUrl }) => fellows.some((line) => line.includes(peerUrl)));
  const initial = present.map(({ name, peerUrl }) => `${name}=${peerUrl}`).join(",");
  member.flags = member.flags.map((flag) =>
    flag.startsWith("--initial-cluster=") ? `--initial-cluster=${initial}` : flag,
  );
  const others = cluster.running().filter((one) => present.includes(one));
  if (program !== "quorate") await waitUntilKnown(member, others);
  member.start();
  await waitFor(
    `${member.name} (${program}) to be started`,
    async () => {
      if (member.process.exit !== undefined) throw new Error("its process has ended");
      return (await listed(via, member))?.includes(", started, ");
    },
    { timeoutMs: 30_000, intervalMs: 200 },
  ).catch((error: unknown) => {
    const logs = [member, ...others].map(({ name, process }) => `${name}:\n${process.tail()}`);
    throw new Error([String(error), ...logs].join("\n"), { cause: error });
  });
  // If a snapshot brings etcd its own publication, it serves only after that request has timed out.
  await waitFor(`${member.name} to serve`, () => hexIdOf(member));
  return member;
}

/**
 * Promotes a learner as soon as it has the log. Then waits until it accepts requests, because learners refuse most
 * calls.
 */
export async function promote(via: ServerMember, learner: ServerMember): Promise<void> {
  const id = /^([0-9a-f]+),/.exec((await listed(via, learner)) ?? "")?.[1] ?? "";
  await waitFor("the learner to be promoted", () => etcdctl([via], "member", "promote", id), { intervalMs: 200 });
  await waitFor("the learner to apply its promotion", () => etcdctl([learner], "member", "list"));
}

/** Removes a member, and waits until its process has ended. */
export async function remove(via: ServerMember, gone: ServerMember): Promise<void> {
  const id = /^([0-9a-f]+),/.exec((await listed(via, gone)) ?? "")?.[1] ?? "";
  await etcdctl([via], "member", "remove", id);
  await gone.process.waitForExit(20_000);
}

/** Replaces a member as planned: adds a new one, then stops the old one and removes it. */
export async function replaceMember(cluster: ServerCluster, old: ServerMember): Promise<void> {
  const via = cluster.running().find((member) => member !== old) as ServerMember;
  await promote(via, await addMember(cluster, via, old.program, { learner: true }));
  const id = await hexIdOf(old);
  await old.stop();
  // A leader also stops if its leadership transfer takes too long. Then the others need an election.
  await via.ready();
  await etcdctl([via], "member", "remove", id);
}
