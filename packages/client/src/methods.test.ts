/** Each method of `Client`: what it sends, how it is repeated, and what it returns. */
import { createHash } from "node:crypto";
import fs, {
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  utimesSync,
  writeFileSync,
} from "node:fs";
import { syncBuiltinESMExports } from "node:module";
import { tmpdir } from "node:os";
import { join } from "node:path";
import * as api from "@quorate/api";
import { toLeaseId, toMemberId } from "@quorate/base";
import { afterEach, beforeEach, describe, expect, onTestFinished, test, vi } from "vitest";
import { Caller } from "./caller.ts";
import type { RequestOptions } from "./calling/options.ts";
import type { Client } from "./client.ts";
import { fakeConnect, type FakeServerStream } from "./testing/index.ts";
import { answer, collect, inNetwork, refusal, refused } from "./testing/test-network.ts";
import { requireLeader } from "./transport.ts";
import { Etcd } from "./typed/etcd.ts";

const key = Uint8Array.of(7);
const lease = toLeaseId(5n);
const member = toMemberId(6n);
const peerUrls = ["http://p:1"];
const header = { ...api.newResponseHeader(), revision: 9 };
const op = (fields: Partial<api.RequestOp>) => ({ ...api.newRequestOp(), ...fields });
const nested = (inner: Partial<api.RequestOp>) => ({
  failure: [op({ requestTxn: { compare: [], success: [op(inner)], failure: [] } })],
});

type Kind = "read" | "write" | "read at one member" | "write at one member";
type Row = [
  method: string,
  kind: Kind,
  call: (client: Client, options: RequestOptions) => Promise<unknown>,
  request: object,
];

const rows: Row[] = [
  ["KV/Range", "read", (c, o) => c.range({ limit: 2 }, o), { limit: 2 }],
  ["KV/Put", "write", (c, o) => c.put({ lease }, o), { lease }],
  ["KV/DeleteRange", "write", (c, o) => c.deleteRange({ prevKv: true }, o), { prevKv: true }],
  ["KV/Txn", "read", (c, o) => c.txn(nested({ requestRange: api.newRangeRequest() }), o), { failure: [{}] }],
  ["KV/Txn", "write", (c, o) => c.txn(nested({ requestPut: api.newPutRequest() }), o), { failure: [{}] }],
  ["KV/Compact", "write", (c, o) => c.compact({ revision: 3 }, o), { revision: 3 }],
  ["Lease/LeaseGrant", "write", (c, o) => c.leaseGrant(4, o), { ttl: 4 }],
  ["Lease/LeaseRevoke", "write", (c, o) => c.leaseRevoke(lease, o), { id: lease }],
  ["Lease/LeaseTimeToLive", "read", (c, o) => c.leaseTimeToLive(lease, undefined, o), { id: lease, keys: false }],
  ["Lease/LeaseTimeToLive", "read", (c, o) => c.leaseTimeToLive(lease, true, o), { keys: true }],
  ["Lease/LeaseLeases", "read", (c, o) => c.leases(o), {}],
  ["Cluster/MemberList", "read", (c, o) => c.memberList(undefined, o), { linearizable: true }],
  ["Cluster/MemberAdd", "write", (c, o) => c.memberAdd(peerUrls, undefined, o), { peerUrls, isLearner: false }],
  ["Cluster/MemberRemove", "write", (c, o) => c.memberRemove(member, o), { id: member }],
  ["Cluster/MemberUpdate", "write", (c, o) => c.memberUpdate(member, peerUrls, o), { id: member, peerUrls }],
  ["Cluster/MemberPromote", "write", (c, o) => c.memberPromote(member, o), { id: member }],
  ["Maintenance/Status", "read at one member", (c, o) => c.status(o), {}],
  ["Maintenance/HashKV", "read at one member", (c, o) => c.hashKv(3, o), { revision: 3 }],
  ["Maintenance/Defragment", "write at one member", (c, o) => c.defragment(o), {}],
  ["Maintenance/MoveLeader", "write at one member", (c, o) => c.moveLeader(member, o), { targetId: member }],
  ["Maintenance/Alarm", "read", (c, o) => c.alarm({}, o), { action: api.AlarmAction.GET }],
  [
    "Maintenance/Alarm",
    "write",
    (c, o) => c.alarm({ action: api.AlarmAction.DEACTIVATE }, o),
    { action: api.AlarmAction.DEACTIVATE },
  ],
  ["Maintenance/Downgrade", "read", (c, o) => c.downgrade(api.DowngradeAction.VALIDATE, "3.5", o), { version: "3.5" }],
  [
    "Maintenance/Downgrade",
    "write",
    (c, o) => c.downgrade(api.DowngradeAction.ENABLE, "3.5", o),
    { action: api.DowngradeAction.ENABLE },
  ],
  ["Health/Check", "read at one member", (c, o) => c.healthCheck(undefined, o), { service: "" }],
  ["Health/Check", "read at one member", (c, o) => c.healthCheck("s", o), { service: "s" }],
  ["Auth/AuthEnable", "write", (c, o) => c.auth.enable(o), {}],
  ["Auth/AuthDisable", "write", (c, o) => c.auth.disable(o), {}],
  ["Auth/AuthStatus", "read", (c, o) => c.auth.status(o), {}],
  [
    "Auth/UserAdd",
    "write",
    (c, o) => c.auth.userAdd("u", "p", o),
    { name: "u", password: "p", options: { noPassword: false } },
  ],
  [
    "Auth/UserAdd",
    "write",
    (c, o) => c.auth.userAdd("u", undefined, o),
    { password: "", options: { noPassword: true } },
  ],
  ["Auth/UserGet", "read", (c, o) => c.auth.userGet("u", o), { name: "u" }],
  ["Auth/UserList", "read", (c, o) => c.auth.userList(o), {}],
  ["Auth/UserDelete", "write", (c, o) => c.auth.userDelete("u", o), { name: "u" }],
  ["Auth/UserChangePassword", "write", (c, o) => c.auth.userChangePassword("u", "p", o), { name: "u", password: "p" }],
  ["Auth/UserGrantRole", "write", (c, o) => c.auth.userGrantRole("u", "r", o), { user: "u", role: "r" }],
  ["Auth/UserRevokeRole", "write", (c, o) => c.auth.userRevokeRole("u", "r", o), { name: "u", role: "r" }],
  ["Auth/RoleAdd", "write", (c, o) => c.auth.roleAdd("r", o), { name: "r" }],
  ["Auth/RoleGet", "read", (c, o) => c.auth.roleGet("r", o), { role: "r" }],
  ["Auth/RoleList", "read", (c, o) => c.auth.roleList(o), {}],
  ["Auth/RoleDelete", "write", (c, o) => c.auth.roleDelete("r", o), { role: "r" }],
  [
    "Auth/RoleGrantPermission",
    "write",
    (c, o) => c.auth.roleGrantPermission("r", { key }, o),
    { name: "r", perm: { key: { 0: 7 } } },
  ],
  [
    "Auth/RoleRevokePermission",
    "write",
    (c, o) => c.auth.roleRevokePermission("r", { key }, o),
    { role: "r", key: { 0: 7 } },
  ],
  [
    "Membership/Plan",
    "read",
    (c, o) => c.membership.plan([{ action: "promote", member: "m" }], o),
    { edits: [{ member: "m" }] },
  ],
  ["Membership/Cancel", "write", (c, o) => c.membership.cancel("op", o), { id: "op" }],
  ["Membership/History", "read", (c, o) => c.membership.history(o), {}],
  ["Membership/CheckPeer", "read", (c, o) => c.membership.checkPeer(peerUrls, "t", o), { peerUrls, token: "t" }],
  ["Membership/GetSettings", "read", (c, o) => c.membership.getSettings(o), {}],
  [
    "Membership/SetSettings",
    "write",
    (c, o) => c.membership.setSettings([{ name: "voters", value: "3" }], o),
    { settings: [{ name: "voters", value: "3" }] },
  ],
];

const messageNames: Record<string, string> = { Compact: "Compaction", Check: "HealthCheck", Cancel: "Operation" };

test.each(rows)(
  "the method for %s is a %s, with its arguments and its timeout: %#",
  inNetwork(async (net, method, kind, call, request) => {
    const hasHeader = !/^(Health|Membership)/.test(method);
    const members = [{ ...api.newMember(), id: 99n, clientUrls: ["http://learnt:2379"] }];
    const own = { ...header, clusterId: 1n as never };
    net.serve("given learnt", ({ method: name }) =>
      answer(
        name === "Cluster/MemberList"
          ? api.encodeMemberListResponse({ header: own, members })
          : api.encodeStatusResponse(hasHeader || name !== method ? { header: own } : {}),
      ),
    );
    const client = net.client({ endpoints: ["given"], followMembers: true });
    expect(await client.findMembers()).toEqual(["given", "http://learnt:2379"]);
    net.on(method, refused, 1);
    const response = await call(client, { timeoutMs: 77 });
    const [first = expect.unreachable(), second] = net.callsOf(method).filter(({ timeoutMs }) => timeoutMs <= 77);
    expect([first.isRead, second?.host]).toEqual([
      kind.startsWith("read"),
      kind.endsWith("member") ? "given" : "learnt",
    ]);
    const name = method.replace(/^Auth\/(Auth)?/, "Auth").replace(/^.*\//, "");
    expect(Reflect.get(api, `decode${messageNames[name] ?? name}Request`)(first.message)).toMatchObject(request);
    if (hasHeader) expect(response).toMatchObject({ header: { revision: 9 } });
    else expect(response === undefined).toBe(name === "CheckPeer");
  }),
);

test(
  "healthCheck returns the status of the member, and logIn gets a token at once",
  inNetwork(async (net) => {
    net.serve("a", () => answer(api.encodeHealthCheckResponse({ status: api.ServingStatus.SERVING })));
    net.on("Auth/Authenticate", answer(api.encodeAuthenticateResponse({ token: "t" })));
    const client = net.client({ user: { name: "u", password: "p" } });
    await client.logIn();
    expect(net.calls.map(({ message }) => api.decodeAuthenticateRequest(message))).toEqual([
      { name: "u", password: "p" },
    ]);
    expect(await client.healthCheck()).toEqual({ status: api.ServingStatus.SERVING });
  }),
);

test(
  "leaseKeepAliveOnce requires a leader, and waits for one",
  inNetwork(async (net) => {
    net.serve("a", () => answer(api.encodeLeaseKeepAliveResponse({ ttl: 1 })));
    net.on("Lease/LeaseKeepAlive", refusal("noLeader"), 2);
    expect(await net.client().leaseKeepAliveOnce(lease)).toMatchObject({ ttl: 1 });
    expect(net.calls[0]?.metadata).toEqual([requireLeader]);
  }),
);

test(
  "rangeStream yields the parts of a range, and a closed client opens no stream",
  inNetwork(async (net) => {
    net.serve("a");
    net.onStream = (stream) => {
      stream.onMessage((message) => {
        const { limit: count } = api.decodeRangeRequest(message);
        stream.write(api.encodeRangeStreamResponse({ rangeResponse: { ...api.newRangeResponse(), count } }));
        stream.end();
      });
      return "held";
    };
    const client = net.client();
    const loop = collect(client.rangeStream({ limit: 3 }));
    await net.sleep(1);
    expect(loop).toMatchObject({ items: [{ count: 3 }], end: { state: "resolved" } });
    await client.close();
    expect(() => client.rangeStream({})).toThrow("the client is closed");
    expect(() => client.snapshot()).toThrow("the client is closed");
  }),
);

describe("saveSnapshot", () => {
  let folder: string;
  beforeEach(() => {
    folder = mkdtempSync(join(tmpdir(), "quorate-client-"));
  });
  afterEach(() => rmSync(folder, { recursive: true, force: true }));

  const sum = createHash("sha256").update("one two").digest();
  const sends =
    (...blobs: (string | Buffer)[]) =>
    (stream: FakeServerStream) => {
      for (const blob of blobs) stream.write(api.encodeSnapshotResponse({ blob: Buffer.from(blob) }));
      stream.end();
    };

  /** The endpoint `a` has no leader. */
  async function save(path: string, stream: (stream: FakeServerStream) => void, options = {}) {
    const connect = fakeConnect({
      unary: ({ endpoint, metadata, message }) => {
        expect(api.decodeRangeRequest(message)).toMatchObject({ countOnly: true, key: { length: 1 } });
        return endpoint === "a" && metadata.includes(requireLeader) ? refusal("noLeader") : answer();
      },
      stream: (opened) => (opened.endpoint === "a" ? refused : stream(opened)),
    });
    const etcd = new Etcd(new Caller({ endpoints: ["a", "b"], followMembers: false, connect }));
    try {
      return await etcd.maintenance.saveSnapshot(path, options);
    } finally {
      await etcd.close();
    }
  }

  test("a snapshot comes from a member with a leader, and replaces the file with one that only its owner reads", async () => {
    const path = join(folder, "backup.db");
    writeFileSync(path, "old");
    // A killed program has left this file.
    writeFileSync(`${path}.0123abcd-000000-1.part`, "");
    utimesSync(`${path}.0123abcd-000000-1.part`, 1, 1);
    expect(await save(path, sends("one ", "two", sum))).toEqual({ path, bytes: 39 });
    expect([readFileSync(path), readdirSync(folder)]).toEqual([
      Buffer.concat([Buffer.from("one two"), sum]),
      ["backup.db"],
    ]);
    if (process.platform !== "win32") expect(statSync(path).mode & 0o777).toBe(0o600);
  });

  test("a snapshot that is damaged, cut off or aborted leaves no file", async () => {
    const path = join(folder, "backup.db");
    await expect(save(path, sends("one ", "TWO", sum))).rejects.toMatchObject({
      status: api.Status.dataLoss,
      message: expect.stringContaining("its 7 bytes"),
    });
    await expect(save(path, sends())).rejects.toMatchObject({ status: api.Status.dataLoss });
    const controller = new AbortController();
    const abort = (stream: FakeServerStream) => stream.onHalfClose(() => controller.abort());
    await expect(save(path, abort, { signal: controller.signal })).rejects.toMatchObject({ name: "AbortError" });
    expect(readdirSync(folder)).toEqual([]);
  });

  test("a snapshot fails if the disk cannot store its name, but not if the system cannot fsync a directory", async () => {
    const fsync = vi.spyOn(fs, "fsync");
    syncBuiltinESMExports();
    onTestFinished(() => {
      fsync.mockRestore();
      syncBuiltinESMExports();
    });
    const saveWith = (code: string) => {
      fsync.mockImplementationOnce((_, done) => done(Object.assign(new Error(code), { code })));
      return save(join(folder, "backup.db"), sends("one ", "two", sum));
    };
    await expect(saveWith("EIO")).rejects.toThrow("EIO");
    await expect(saveWith("EINVAL")).resolves.toMatchObject({ bytes: 39 });
  });

  test("the path of a snapshot must be a regular file in a directory that exists", async () => {
    mkdirSync(join(folder, "directory"));
    writeFileSync(join(folder, "file"), "");
    await expect(save(join(folder, "directory"), sends())).rejects.toThrow("is not a regular file");
    for (const parent of ["missing", "file"])
      await expect(save(join(folder, parent, "b"), sends())).rejects.toThrow("does not exist");
  });
});
