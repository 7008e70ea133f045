import {
  AuthMethods,
  decodeWatchResponse,
  ElectionMethods,
  KVMethods,
  LockMethods,
  MaintenanceMethods,
  methodSchemas,
  TrafficMethods,
  WatchMethods,
} from "@quorate/api";
import { utf8Encode } from "@quorate/base";
import { Metadata } from "@quorate/grpc";
import { expect, test } from "vitest";
import { requestFromJson } from "../gateway/from-json.ts";
import { schemaOf } from "../gateway/schema.ts";
import { ServedMember, type TestStream } from "../testing/served-member.ts";

const encode = (path: string, request: object): Uint8Array =>
  requestFromJson(schemaOf(methodSchemas[path]?.[0] ?? ""), request);
const prefix = (name: string): object => ({ key: btoa(`${name}/`), range_end: btoa(`${name}0`) });
const metadataOf = (user: string): Metadata =>
  user === "" ? new Metadata() : new Metadata().add("token", `${user}.1`);
const hasSecret = ({ answers }: TestStream): boolean => answers.some((one) => Buffer.from(one).includes("secret"));
const toldOf = ({ answers }: TestStream): string[] =>
  answers.map(decodeWatchResponse).flatMap(({ watchId, canceled, cancelReason, events }) => {
    return canceled ? [`${watchId} ${cancelReason}`] : events.map(() => `${watchId} event`);
  });

/** ann and bob have a role of their name, with `shop/` and `news/`. `admin` has the role root. */
async function started(isEnabled = true) {
  const served = await ServedMember.start();
  const { auth } = served.member.stateMachine;
  const permissions = ["news", "shop"].map((name) => ({
    type: 2,
    key: utf8Encode(`${name}/`),
    rangeEnd: utf8Encode(`${name}0`),
  }));
  for (const [name, role] of Object.entries({ root: "root", admin: "root", ann: "ann", bob: "bob" })) {
    auth.roles.put({ name, permissions });
    auth.users.put({ name, hash: "hash", roles: [role], hasNoPassword: false });
    auth.tokens.add(name, 1, name);
  }
  auth.setEnabled(isEnabled);
  const begin = (path: string, request: object, user = "root") =>
    served.begin(path, encode(path, request), metadataOf(user));
  const ask = (path: string, request: object, user?: string) => served.answerTo(begin(path, request, user));
  const pass = async (ms: number): Promise<void> => {
    const endMs = served.clock.nowMs() + ms;
    await served.clock.until(() => served.clock.nowMs() >= endMs);
  };
  const open = async (path: string, user: string, requests: readonly object[], reads = true): Promise<TestStream> => {
    const stream = served.stream(path, metadataOf(user));
    stream.reads = reads;
    for (const request of requests) stream.send(encode(path, request));
    stream.halfClose();
    await pass(300);
    return stream;
  };
  return {
    served,
    auth,
    begin,
    ask,
    pass,
    open,
    watch: (user: string, ...ranges: object[]) =>
      open(
        WatchMethods.watch,
        user,
        ranges.map((range) => ({ create_request: range })),
      ),
    put: (key: string, value: string) => ask(KVMethods.put, { key: btoa(key), value: btoa(value) }),
  };
}

const denied = "etcdserver: permission denied";
const invalidToken = "etcdserver: invalid auth token";
const changes = [
  ["userDelete", { name: "ann" }, "ann", invalidToken],
  ["userChangePassword", { name: "ann", password: "new" }, "ann", invalidToken],
  ["userRevokeRole", { name: "ann", role: "ann" }, "ann", denied],
  ["roleDelete", { role: "ann" }, "ann", denied],
  ["roleRevokePermission", { role: "ann", ...prefix("shop") }, "ann", denied],
  ["roleGrantPermission", { name: "ann", perm: { permType: "WRITE", ...prefix("shop") } }, "ann", denied],
  ["authEnable", {}, "", "etcdserver: user name is empty"],
] as const;

test.for(changes)("after %s, a watch and an observer get no later value", async ([method, request, user, error]) => {
  const { served, ask, put, open, watch, pass } = await started(user !== "");
  await put("shop/leader", "public");
  const streams = [
    await watch(user, prefix("shop")),
    await open(ElectionMethods.observe, user, [{ name: btoa("shop") }]),
  ];
  expect(streams.map(({ answers }) => answers.length)).toEqual([1, 1]);
  await ask(AuthMethods[method], request);
  // No sweep has run yet.
  expect(streams.map(({ failure }) => failure)).toEqual([undefined, undefined]);
  await put("shop/leader", "secret");
  await pass(300);
  expect(streams.map((stream) => [hasSecret(stream), stream.failure])).toEqual([
    [false, error],
    [false, error],
  ]);
  expect([served.streams.size, served.member.watches.watcherCount]).toEqual([0, 0]);
});

test.for(changes)("after %s, quiet streams and unread ranges end too", async ([method, request, user, error]) => {
  const { ask, put, open, watch, pass } = await started(user !== "");
  for (const key of ["shop/1", "shop/2"]) await put(key, "v".repeat(300_000));
  const streams = [
    await watch(user, prefix("shop")),
    await open(ElectionMethods.observe, user, [{ name: btoa("shop") }]),
    await open(KVMethods.rangeStream, user, [prefix("shop")], false),
  ];
  await ask(AuthMethods[method], request);
  await pass(300);
  expect(streams.map(({ failure }) => failure)).toEqual([error, error, error]);
});

test("a permitted watch goes on when others of its stream are cancelled, also in a second round", async () => {
  const { ask, put, watch } = await started();
  const stream = await watch("ann", prefix("shop"), prefix("news"), { key: btoa("shop/key") });
  const cancelled = `rpc error: code = PermissionDenied desc = ${denied}`;
  await ask(AuthMethods.roleRevokePermission, { role: "ann", ...prefix("shop") });
  for (const key of ["shop/key", "news/key", "shop/key"]) await put(key, "v");
  expect(toldOf(stream).sort()).toEqual([`0 ${cancelled}`, "1 event", `2 ${cancelled}`]);
  await ask(AuthMethods.roleRevokePermission, { role: "ann", ...prefix("news") });
  await put("news/key", "secret");
  expect([hasSecret(stream), stream.failure]).toEqual([false, denied]);
});

test("a watch of all keys from one on needs more than the permission for that key", async () => {
  const { ask, put, watch } = await started();
  const key = btoa("shop/");
  await ask(AuthMethods.roleGrantPermission, { name: "ann", perm: { key, range_end: btoa("\0") } });
  const stream = await watch("ann", { key, range_end: btoa("\0") });
  await ask(AuthMethods.roleRevokePermission, { role: "ann", key, range_end: btoa("\0") });
  await put("vault", "secret");
  expect([hasSecret(stream), stream.failure]).toEqual([false, denied]);
});

test("a watch whose client has paused gets no later value from the history", async () => {
  const { ask, put, watch, pass } = await started();
  const stream = await watch("ann", prefix("shop"));
  stream.reads = false;
  for (const value of ["1", "2"]) await put("shop/key", value);
  await ask(AuthMethods.userDelete, { name: "ann" });
  await put("shop/key", "secret");
  stream.drain();
  await pass(300);
  expect([hasSecret(stream), stream.failure]).toEqual([false, invalidToken]);
});

test("the streams of other users go on after each change, even if their tokens have ended", async () => {
  const { auth, ask, put, open, watch, pass } = await started();
  const streams = [
    await watch("bob", prefix("shop")),
    await open(ElectionMethods.observe, "bob", [{ name: btoa("shop") }]),
  ];
  auth.tokens.end("bob");
  await ask(AuthMethods.userDelete, { name: "ann" });
  await ask(AuthMethods.roleRevokePermission, { role: "bob", ...prefix("news") });
  await pass(300);
  await ask(AuthMethods.authDisable, {});
  await pass(300);
  await ask(AuthMethods.authEnable, {});
  auth.tokens.add("root", 1, "root");
  await put("shop/leader", "secret");
  await pass(300);
  expect(streams.map((stream) => [hasSecret(stream), stream.failure])).toEqual([
    [true, undefined],
    [true, undefined],
  ]);
});

test("a watch goes on while a grant replaces its permission with one to read", async () => {
  const { ask, put, watch, pass } = await started();
  const grant = (perm: object) => ask(AuthMethods.roleGrantPermission, { name: "ann", perm });
  await grant({ key: btoa("more/") });
  await grant({ permType: "READWRITE", ...prefix("more") });
  const stream = await watch("ann", prefix("more"));
  await grant({ permType: "READ", ...prefix("more") });
  await pass(300);
  await put("more/a", "v");
  expect(toldOf(stream)).toEqual(["0 event"]);
  await expect(ask(KVMethods.put, { key: btoa("more/a") }, "ann")).rejects.toThrow(denied);
});

test.each([LockMethods.lock, ElectionMethods.campaign])(
  "a deleted user that waits in %s leaves the queue, and the next one gets its turn",
  async (path) => {
    const { served, begin, ask, pass } = await started();
    const request = { name: btoa("shop") };
    await ask(KVMethods.put, { key: btoa("shop/holder") });
    const ann = begin(path, request, "ann");
    await pass(300);
    const bob = begin(path, request, "bob");
    await pass(300);
    await ask(AuthMethods.userDelete, { name: "ann" });
    await expect(served.answerTo(ann)).rejects.toThrow(invalidToken);
    expect(bob.answer).toBeUndefined();
    await ask(KVMethods.deleteRange, { key: btoa("shop/holder") });
    expect(await served.answerTo(bob)).toBeInstanceOf(Uint8Array);
  },
);

test("a user that loses the role root gets neither the rest of a snapshot nor a sample of the traffic", async () => {
  const { served, begin, ask, open } = await started();
  const snapshots = [
    await open(MaintenanceMethods.snapshot, "admin", [{}], false),
    await open(MaintenanceMethods.snapshot, "root", [{}], false),
  ];
  const sample = begin(TrafficMethods.sample, { durationMs: 1000 }, "admin");
  await ask(AuthMethods.userRevokeRole, { name: "admin", role: "root" });
  await expect(served.answerTo(sample)).rejects.toThrow(denied);
  expect(snapshots.map(({ failure }) => failure)).toEqual([denied, undefined]);
});

test("a request for the leader of an election is refused if its permission ends while the member catches up", async () => {
  const { served, auth, begin, put } = await started();
  await put("shop/leader", "secret");
  const whenLinearizable = served.member.whenLinearizable.bind(served.member);
  served.member.whenLinearizable = () => {
    auth.roles.delete("ann");
    auth.onChange();
    return whenLinearizable();
  };
  await expect(served.answerTo(begin(ElectionMethods.leader, { name: btoa("shop") }, "ann"))).rejects.toThrow(denied);
});
