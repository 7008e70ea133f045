import { encodeOperationRequest, KvError, KVMethods, MembershipMethods, WatchMethods } from "@quorate/api";
import { type CallServer, silentLogger, type StreamCall, type UnaryCall } from "@quorate/base";
import { expect, test } from "vitest";
import { methods } from "./methods.ts";
import { Routes } from "./routes.ts";

/** A transport without a network. `events` has what the client and the handlers saw. */
function setup(admit: () => string = () => "alice") {
  const events: unknown[] = [];
  const handlers = new Map<string, (call: UnaryCall & StreamCall) => void>();
  const server: CallServer = { unary: handlers.set.bind(handlers), stream: handlers.set.bind(handlers) };
  const routes = new Routes([server], { logger: silentLogger, refusals: { answer: () => false } }, admit);
  const call = (path: string, message: Uint8Array = new Uint8Array()) => {
    const client = { send: (_bytes: Uint8Array): void => undefined, halfClose: (): void => undefined };
    handlers.get(path)?.({
      message,
      ownMessage: () => message,
      fail: (_code: number, text: string) => events.push(text),
      onMessage: (send: typeof client.send) => Object.assign(client, { send }),
      onHalfClose: (halfClose: () => void) => Object.assign(client, { halfClose }),
      onCancel: () => undefined,
      holdRequest: () => undefined,
    } as unknown as UnaryCall & StreamCall);
    return client;
  };
  const listener = { take: (request: unknown) => void events.push(request), close: () => void events.push("closed") };
  return { routes, call, events, listener };
}

test.each([
  ["gets the user of an admitted call", () => "alice", "alice"],
  [
    "does not run for a refused call",
    () => {
      throw new KvError("noLeader");
    },
    "etcdserver: no leader",
  ],
])("each kind of handler %s", (_title, admit, wanted) => {
  const { routes, call, events, listener } = setup(admit);
  routes.unary(KVMethods.put, (_request, _call, who) => events.push(who));
  routes.rawUnary(KVMethods.txn, (_call, who) => events.push(who));
  routes.async(KVMethods.range, (_request, { who }) => new Promise(() => events.push(who)));
  routes.rawStream(KVMethods.rangeStream, (_stream, who) => events.push(who));
  routes.stream(WatchMethods.watch, (_stream, who) => {
    events.push(who);
    return listener;
  });
  for (const path of methods.keys()) call(path);
  expect(events).toEqual(Array(5).fill(wanted));
  expect(routes.unserved.length).toBe(methods.size - 5);
});

test.each([
  [0, ["cardinality violation: received no request message from non-client-streaming RPC", "closed"]],
  [1, [{ id: "a" }]],
  [3, ["cardinality violation: received multiple request messages for non-client-streaming RPC", "closed"]],
])("a call where only the server streams starts only with one request, and this one has %i", (count, wanted) => {
  const { routes, call, events, listener } = setup();
  routes.stream(MembershipMethods.watch, () => listener);
  const client = call(MembershipMethods.watch);
  for (let i = 0; i < count; i++) client.send(encodeOperationRequest({ id: "a" }));
  client.halfClose();
  expect(events).toEqual(wanted);
});

test("a stream passes no message to its handler after a malformed one", () => {
  const { routes, call, events, listener } = setup();
  routes.stream(WatchMethods.watch, () => listener);
  const client = call(WatchMethods.watch);
  client.send(Uint8Array.of(0x0a, 0x7f));
  client.send(new Uint8Array());
  expect(events).toEqual([expect.stringMatching(/^grpc: failed to unmarshal the received message: /), "closed"]);
});

test("a request about members of more than 64 KiB is refused before it is decoded", () => {
  const { routes, call, events } = setup();
  routes.async(MembershipMethods.plan, () => Promise.resolve({}));
  call(MembershipMethods.plan, new Uint8Array(64 * 1024 + 1));
  expect(events).toEqual([new KvError("badEdits").message]);
});
