/** A program for the client of release f625f28. Do not adapt it to later releases: it must keep working as it is. */
import assert from "node:assert/strict";
import { decodeKeyValue, KvError, ServingStatus, Status } from "@quorate/api";
import {
  type CallOptions,
  Client,
  ClientError,
  type Connect,
  type Endpoint,
  grpcConnect,
  isOutcomeUnknown,
  type Outcome,
  prefixEnd,
  type TlsOptions,
  type Transport,
} from "@quorate/client";

/** Notes the paths of its calls, and never answers calls for the key "lost". */
class NotingTransport implements Transport {
  readonly #inner: Transport;
  readonly #paths: string[];

  constructor(inner: Transport, paths: string[]) {
    this.#inner = inner;
    this.#paths = paths;
  }

  unary(
    path: string,
    message: Uint8Array,
    { metadata, timeoutMs }: CallOptions,
    done: (outcome: Outcome) => void,
  ): void {
    this.#paths.push(path);
    if (!Buffer.from(message).includes("lost")) this.#inner.unary(path, message, { metadata, timeoutMs }, done);
  }

  close(): Promise<void> {
    return this.#inner.close();
  }
}

export async function run(address: string): Promise<void> {
  const paths: string[] = [];
  const connect: Connect = (endpoint: Endpoint, tls: TlsOptions | undefined, dialTimeoutMs: number) => {
    assert.equal(dialTimeoutMs, 4000);
    return new NotingTransport(grpcConnect(endpoint, tls, dialTimeoutMs), paths);
  };
  const client = new Client({ endpoints: [address], connect, timeoutMs: 20_000, dialTimeoutMs: 4000 });

  assert.equal((await client.healthCheck()).status, ServingStatus.SERVING);
  const key = new TextEncoder().encode("first/");
  await client.put({ key: Buffer.from("first/a"), value: Buffer.from("1") });
  const { kvs } = await client.range({ key, rangeEnd: prefixEnd(key) });
  assert.deepEqual(
    kvs.map((kv) => Buffer.from(decodeKeyValue(kv).value).toString()),
    ["1"],
  );
  await assert.rejects(client.range({ key, revision: 1e9 }), (e) => e instanceof KvError && e.code === "futureRev");
  assert.deepEqual(
    paths.map((path) => path.split("/")[2]),
    ["Check", "Put", "Range", "Range"],
  );
  assert.deepEqual(client.endpoints, [address]);

  const signal = AbortSignal.timeout(10);
  await assert.rejects(client.range({ key: Buffer.from("lost") }, { signal }), { name: "AbortError" });

  await client.close();
  const closed = await client.put({ key }).catch((error: unknown) => error);
  assert.ok(closed instanceof ClientError);
  assert.equal(closed.status, Status.canceled);
  assert.equal(isOutcomeUnknown(closed), false);

  // A function that only passes its arguments on.
  const passing: Connect = (endpoint, tls, dialTimeoutMs) => grpcConnect(endpoint, tls, dialTimeoutMs * 2);
  const second = new Client({ endpoints: [address], connect: passing, timeoutMs: 20_000 });
  assert.equal((await second.memberList()).members.length, 1);
  await second.close();
}
