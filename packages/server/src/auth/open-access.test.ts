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

/** ann watches with Go's client. Then two keys are written, and the history is compacted if `isCompacted`. */
async function watchedByGo(isCompacted: boolean, ...ranges: object[]) {
  const world = await started();
  const metadata = metadataOf("ann").add("user-agent", "grpc-go/1.80.0").add("client-api-version", "3.7");
  const stream = world.served.stream(WatchMethods.watch, metadata);
  for (const range of ranges) stream.send(encode(WatchMethods.watch, { create_request: range }));
  await world.pass(300);
  for (const key of ["a", "b"]) await world.put(key, "v");
  if (isCompacted) await world.ask(KVMethods.compact, { revision: 3 });
  stream.answers.length = 0;
  return { ...world, stream };
}

test.for([
  ["nothing is compacted", false, prefix("news"), []],
  ["the other watch has asked for progress", true, { ...prefix("news"), progress_notify: true }, [1]],
  ["the other watch is revoked too", true, { key: btoa("shop/key") }, []],
] as const)(
  "a revocation ends the stream of Go's client without a cancel if %s",
  async ([, isCompacted, other, ids]) => {
    const { ask, put, pass, stream } = await watchedByGo(isCompacted, prefix("shop"), other);
    await ask(AuthMethods.roleRevokePermission, { role: "ann", ...prefix("shop") });
    await put("shop/other", "secret");
    stream.send(encode(WatchMethods.watch, { progress_request: {} }));
    await pass(300);
    const told = stream.answers.map(decodeWatchResponse).map(({ watchId, canceled }) => [watchId, canceled]);
    expect([stream.failure, told]).toEqual([denied, ids.map((id) => [id, false])]);
  },
);

test("a quiet watch that could not resume keeps the stream of Go's client open, and revoked ones end as compacted", async () => {
  const { ask, put, pass, stream } = await watchedByGo(true, prefix("news"), prefix("shop"));
  const permission = { ...prefix("shop"), permType: "READ" };
  for (const watchId of [1, 2]) {
    await ask(AuthMethods.roleRevokePermission, { role: "ann", ...prefix("shop") });
    await put("shop/key", "secret");
    await pass(300);
    await put("news/key", "v");
    stream.send(encode(WatchMethods.watch, { progress_request: {} }));
    await pass(300);
    const [end, ...rest] = stream.answers.splice(0).map(decodeWatchResponse);
    expect(end).toMatchObject({ watchId, canceled: true, cancelReason: expect.stringContaining(denied), events: [] });
    expect(end?.compactRevision).toBeGreaterThan(0);
    expect([stream.failure, ...rest.map((one) => one.watchId)]).toEqual([undefined, 0, -1]);
    await ask(AuthMethods.roleGrantPermission, { name: "ann", perm: permission });
    stream.send(encode(WatchMethods.watch, { create_request: prefix("shop") }));
    await put("a", "v");
    await put("b", "v");
    await ask(KVMethods.compact, { revision: 3 + 4 * watchId });
    stream.answers.length = 0;
  }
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
