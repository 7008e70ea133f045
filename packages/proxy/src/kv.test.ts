import {
  decodeTxnRequest,
  encodeKeyValue,
  encodeRangeRequest,
  encodeRangeResponse,
  encodeTxnRequest,
  KVMethods,
  newPutRequest,
  newRequestOp,
} from "@quorate/api";
import { emptyBytes, utf8Decode } from "@quorate/base";
import { VirtualClock } from "@quorate/base/testing";
import type { FakeCall } from "@quorate/client/testing";
import { type AnswerMemory, type GrpcServer, Metadata, type ServerCall } from "@quorate/grpc";
import { expect, test } from "vitest";
import { proxyRoutes } from "./context.ts";
import { respond } from "./forward.ts";
import { KvProxy } from "./kv.ts";
import type { Leasing } from "./leasing/leasing.ts";
import { contextFor } from "./testing/context.ts";

test.each([false, true])(
  "a member stops to read a range when the client of the proxy gives up (ordered serializable reads: %s)",
  async (serializable) => {
    let isCancelled = false;
    const unary = ({ onCancel }: FakeCall): undefined => {
      onCancel(() => {
        isCancelled = true;
      });
    };
    const range = { key: Buffer.from("a"), rangeEnd: Buffer.from("b"), serializable };
    let cancel = (): void => undefined;
    const call = {
      path: KVMethods.range,
      message: encodeRangeRequest(range),
      metadata: new Metadata(),
      onCancel: (listener: () => void) => {
        cancel = listener;
      },
      fail: () => undefined,
    };
    const server = {
      stream: () => undefined,
      unary: (path: string, handle: (call: ServerCall) => void) => {
        if (path === call.path) handle(call as unknown as ServerCall);
      },
    };
    const options = { ordersSerializable: serializable, leasing: undefined };
    new KvProxy(contextFor({ unary }), options).register(proxyRoutes(server as unknown as GrpcServer, contextFor({})));
    await new Promise((resolve) => setImmediate(resolve));
    cancel();
    expect(isCancelled).toBe(true);
  },
);

/** Returns the handler of a proxy for transactions, and the transactions that its member gets. */
function txnProxy(namespace: string, leasing?: Leasing) {
  const received: Uint8Array[] = [];
  const unary = ({ message }: FakeCall): undefined => {
    received.push(message);
  };
  let handle: (call: ServerCall) => void = () => undefined;
  const server = {
    stream: () => undefined,
    unary: (path: string, handler: typeof handle) => {
      if (path === KVMethods.txn) handle = handler;
    },
  };
  const clock = new VirtualClock();
  const context = contextFor({ unary }, { namespace, clock });
  new KvProxy(context, { ordersSerializable: false, leasing }).register(
    proxyRoutes(server as unknown as GrpcServer, contextFor({})),
  );
  const failures: string[] = [];
  const send = async (message: Uint8Array): Promise<void> => {
    const fail = (_code: number, text: string): void => void failures.push(text);
    handle({ path: KVMethods.txn, message, metadata: new Metadata(), fail } as unknown as ServerCall);
    await clock.advance(100);
  };
  return { received, failures, send };
}

const puts = (count: number): Uint8Array => {
  const requestPut = { ...newPutRequest(), key: Buffer.from("key") };
  return encodeTxnRequest({ success: Array.from({ length: count }, () => ({ ...newRequestOp(), requestPut })) });
};

test("a proxy forwards a large transaction without decoding it, because it can have very many operations", async () => {
  const { received, send } = txnProxy("");
  // Only the member finds out that these bytes are no transaction.
  await send(new Uint8Array(100_000).fill(255));
  expect(received.map(({ length }) => length)).toEqual([100_000]);
});

test("a proxy with a namespace changes the keys of a large transaction, and refuses a malformed one", async () => {
  const { received, failures, send } = txnProxy("app/");
  await send(puts(10_000));
  const keys = decodeTxnRequest(received[0] as Uint8Array).success.map(({ requestPut }) => requestPut?.key);
  expect([keys.length, new Set(keys.map((key = emptyBytes) => utf8Decode(key)))]).toEqual([
    10_000,
    new Set(["app/key"]),
  ]);
  await send(puts(10_000).subarray(0, -1));
  expect([received.length, failures]).toEqual([1, [expect.stringContaining("truncated")]]);
});

test("a proxy with leasing refuses a transaction with more than 2,000 operations", async () => {
  const written: number[] = [];
  const write = (_txn: unknown, writes: readonly unknown[]): Promise<never> => {
    written.push(writes.length);
    return Promise.reject(new Error("not sent"));
  };
  const { failures, send } = txnProxy("", { write } as unknown as Leasing);
  await send(puts(2000));
  await send(puts(2001));
  expect([written, failures]).toEqual([[2000], ["not sent", "etcdserver: too many operations in txn request"]]);
});

test("a long response counts as unread while a proxy with a namespace converts it", async () => {
  const pair = encodeKeyValue({ key: Buffer.from("app/key") });
  const kvs = Array.from({ length: 10_000 }, () => pair);
  const response = encodeRangeResponse({ kvs, count: kvs.length });
  const context = contextFor({ unary: () => undefined }, { namespace: "app/" });
  const memory = context.answers() as AnswerMemory;
  const counted: number[] = [];
  const convert = async (answer: Uint8Array): Promise<Uint8Array[]> => {
    await Promise.resolve();
    counted.push(memory.madeBytes);
    return [answer];
  };
  const answered = new Promise<unknown>((resolve) => {
    respond(context, { respond: resolve } as unknown as ServerCall, response, convert);
  });
  expect(await answered).toEqual([response]);
  expect([counted, memory.madeBytes]).toEqual([[response.length], 0]);
});
