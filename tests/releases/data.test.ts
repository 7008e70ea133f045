import { mkdirSync, readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import {
  ClusterMethods,
  decodeHashKVResponse,
  decodeKeyValue,
  decodeLeaseLeasesResponse,
  decodeLeaseTimeToLiveResponse,
  decodeMemberListResponse,
  encodeHashKVRequest,
  encodeLeaseRevokeRequest,
  encodeLeaseTimeToLiveRequest,
  LeaseMethods,
  MaintenanceMethods,
} from "@quorate/api";
import { hexId, toLeaseId } from "@quorate/base";
import { afterAll, expect, onTestFinished, test } from "vitest";
import { KvClient, text } from "../e2e/support/kv-client.ts";
import { clientAs } from "../e2e/support/users.ts";
import { runProgram, Scope, ServerCluster, type ServerMember } from "../support/index.ts";

const scope = new Scope();
afterAll(() => scope.close());

const dataDir = join(import.meta.dirname, "data");
const releases = readdirSync(dataDir).flatMap((file) => /^(.+)\.tar\.gz$/.exec(file)?.[1] ?? []);
const nothing = new Uint8Array(0);

/** What the release has reported. IDs are hexadecimal. */
interface Recorded {
  readonly member: string;
  readonly removedMember: string;
  /** Since 7aa57b88. Such a directory also has users, zones and a past operation. */
  readonly learner?: string;
  readonly lease: string;
  readonly hashAt23: number;
}

/** Key, value in Latin-1, create revision, modification revision, version, lease. */
type Row = readonly [string, string, number, number, number, bigint];

/** The keys that `data/make.sh` leaves at revision 25. */
const finalRows = (lease: bigint): Row[] => [
  ["binary", "\0\xff\x80binary", 7, 7, 1, 0n],
  ["history", "four", 2, 24, 4, 0n],
  ["large", "7".padStart(50_000, "0"), 8, 8, 1, 0n],
  ["last", "write", 25, 25, 1, 0n],
  ["leased", "kept", 9, 9, 1, lease],
  ...Array.from({ length: 12 }, (_, i): Row => [`many/${i + 10}`, String(i + 10), i + 12, i + 12, 1, 0n]),
];

async function rowsAt(client: KvClient, revision: number): Promise<Row[]> {
  const { kvs } = await client.range({ key: Uint8Array.of(0), rangeEnd: Uint8Array.of(0), revision });
  return kvs.map(decodeKeyValue).map(({ key, value, createRevision, modRevision, version, lease }) => {
    return [text(key), Buffer.from(value).toString("latin1"), createRevision, modRevision, version, lease];
  });
}

async function expectHistory(client: KvClient, recorded: Recorded, lease: bigint): Promise<void> {
  await expect(rowsAt(client, 2)).rejects.toThrow("required revision has been compacted");
  expect(await rowsAt(client, 3)).toEqual([["history", "two", 2, 3, 2, 0n]]);
  expect(await rowsAt(client, 5)).toEqual([
    ["deleted", "soon", 4, 4, 1, 0n],
    ["history", "three", 2, 5, 3, 0n],
  ]);
  expect(await rowsAt(client, 6)).toEqual([["history", "three", 2, 5, 3, 0n]]);
  expect((await rowsAt(client, 10)).map(([key]) => key)).toContain("revoked");
  expect(await rowsAt(client, 25)).toEqual(finalRows(lease));
  const request = encodeHashKVRequest({ revision: 23 });
  expect((await client.call(MaintenanceMethods.hashKV, request, decodeHashKVResponse)).hash).toBe(recorded.hashAt23);
  const { members } = await client.call(ClusterMethods.memberList, nothing, decodeMemberListResponse);
  expect(members.map(({ id, name }) => `${name} ${hexId(id)}`).sort()).toEqual([
    `m1 ${recorded.member}`,
    ...(recorded.learner === undefined ? [] : [`m3 ${recorded.learner}`]),
  ]);
}

const root = { name: "root", password: "secret" };

async function expectUsers({ clientUrl }: ServerMember): Promise<void> {
  const as = (user?: typeof root) => clientAs(scope, [clientUrl], user);
  const reader = as({ name: "reader", password: "other" });
  const history = { key: Buffer.from("history") };
  expect((await as(root).auth.userList()).users).toEqual(["reader", "root"]);
  expect((await reader.range(history)).count).toBe(1);
  await expect(reader.put(history)).rejects.toMatchObject({ code: "permissionDenied" });
  await expect(reader.range({ key: Buffer.from("last") })).rejects.toMatchObject({ code: "permissionDenied" });
  await expect(as({ ...root, password: "other" }).range(history)).rejects.toMatchObject({ code: "authFailed" });
  await expect(as().range(history)).rejects.toMatchObject({ code: "userEmpty" });
}

/** The learner does not run, so its zone can only come from the directory. */
async function expectZonesAndOperation({ clientUrl }: ServerMember, { learner }: Recorded): Promise<void> {
  const client = clientAs(scope, [clientUrl], root);
  const { members } = await client.clusterStatus();
  expect(members.map(({ name, role, zone }) => `${name} ${role} ${zone}`).sort()).toEqual([
    "m1 voter a",
    "m3 learner b",
  ]);
  const operations = (await client.membership.history()).filter(({ id }) => id !== "");
  expect(operations).toMatchObject([
    {
      state: "succeeded",
      requestedBy: "quorate join of m3 (127.0.0.1)",
      plan: {
        edits: [{ action: "add-learner", member: "m3", id: BigInt(`0x${learner}`), zone: "b" }],
        after: { voters: ["m1"] },
      },
    },
  ]);
}

async function leasesOf(client: KvClient): Promise<bigint[]> {
  const { leases } = await client.call(LeaseMethods.leaseLeases, nothing, decodeLeaseLeasesResponse);
  return leases.map(({ id }) => id);
}

async function started(member: ServerMember): Promise<KvClient> {
  member.start();
  await member.ready();
  const client = new KvClient(member.clientUrl);
  onTestFinished(() => client.close());
  return client;
}

test("there is a data directory of each release", () => {
  expect(releases).toEqual(
    expect.arrayContaining([
      "0745835f",
      "22880e87",
      "2e058788",
      "52c47564",
      "7aa57b88",
      "911ef1ac",
      "b358a180",
      "b8a1d962",
      "ba1cbac5",
      "bf08261d",
      "c88a8a48",
      "dd0ff02d",
      "f03ff5d2",
      "f625f28",
    ]),
  );
});

test.each(releases)("a data directory of %s serves all its data, takes writes, and starts again", async (release) => {
  const recorded = JSON.parse(readFileSync(join(dataDir, `${release}.json`), "utf8")) as Recorded;
  const lease = toLeaseId(BigInt(`0x${recorded.lease}`));
  const cluster = await ServerCluster.create(scope, { program: "quorate", members: 1 });
  const member = cluster.members[0] as ServerMember;
  mkdirSync(member.dataDir, { mode: 0o700 });
  const unpacked = await runProgram("tar", ["-xzf", join(dataDir, `${release}.tar.gz`), "-C", member.dataDir]);
  expect(unpacked).toMatchObject({ code: 0 });

  const hasUsers = recorded.learner !== undefined;
  // Without this trust, the member would wait for its learner, because its files were copied.
  if (hasUsers) Object.assign(member.env, { QUORATE_ZONE: "a", QUORATE_TRUST_COPY: "true" });
  let client = await started(member);
  delete member.env["QUORATE_TRUST_COPY"];
  if (hasUsers) {
    await expectUsers(member);
    await expectZonesAndOperation(member, recorded);
    await clientAs(scope, [member.clientUrl], root).auth.disable();
  }
  await expectHistory(client, recorded, lease);
  expect(await leasesOf(client)).toEqual([lease]);
  const request = encodeLeaseTimeToLiveRequest({ id: lease, keys: true });
  const { grantedTtl, keys } = await client.call(LeaseMethods.leaseTimeToLive, request, decodeLeaseTimeToLiveResponse);
  expect([grantedTtl, keys.map(text)]).toEqual([3600, ["leased"]]);
  const stream = await fetch(`${member.peerUrl}/raft/stream/message/${recorded.removedMember}`, {
    headers: {
      "X-Server-Version": "3.6.0",
      "X-Etcd-Cluster-ID": (await fetch(`${member.peerUrl}/members`)).headers.get("X-Etcd-Cluster-ID") ?? "",
    },
  });
  expect(await stream.text()).toBe("removed member\n");
  expect((await client.put("new", "before the stop")).header?.revision).toBe(26);

  await member.stop();
  client = await started(member);
  await expectHistory(client, recorded, lease);
  await client.call(LeaseMethods.leaseRevoke, encodeLeaseRevokeRequest({ id: lease }), () => undefined);

  await member.kill();
  client = await started(member);
  await expectHistory(client, recorded, lease);
  expect(await leasesOf(client)).toEqual([]);
  expect(await rowsAt(client, 0)).toEqual([
    ...finalRows(lease).filter(([key]) => key !== "leased"),
    ["new", "before the stop", 26, 26, 1, 0n],
  ]);
  if (hasUsers) {
    await clientAs(scope, [member.clientUrl]).auth.enable();
    await expectUsers(member);
    await expectZonesAndOperation(member, recorded);
  }
  await member.stop();
});
