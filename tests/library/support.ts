import { connect, type ConnectOptions, type Etcd } from "@quorate/client";
import { onTestFinished } from "vitest";
import { type TestCluster, testCluster, type TestClusterOptions } from "@quorate/hosted/test-cluster";
import { etcdVersions, Scope, serverCommand } from "../support/index.ts";

export { init, type MemberSettings, startMember } from "@quorate/hosted/embed";
export { type TestCluster, testCluster };

/** The installed ones of Quorate and the versions of etcd for this scale. */
export const programs: readonly string[] = ["quorate", ...etcdVersions].filter(
  (program) => serverCommand(program) !== undefined,
);

// These end with the running test.

export function scopeOfTest(): Scope {
  const scope = new Scope();
  onTestFinished(() => scope.close());
  return scope;
}

export async function clusterOfTest(options?: TestClusterOptions): Promise<TestCluster> {
  const cluster = await testCluster(options);
  onTestFinished(() => cluster.close());
  return cluster;
}

export function clientOfTest(options: ConnectOptions): Etcd {
  const etcd = connect(options);
  onTestFinished(() => etcd.close());
  return etcd;
}

/** Returns the next items, and leaves the iterator open. */
export async function take<Item>(items: AsyncIterator<Item>, count = 1): Promise<Item[]> {
  const taken: Item[] = [];
  while (taken.length < count) taken.push((await items.next()).value as Item);
  return taken;
}

export function whenAborted(signal: AbortSignal): Promise<unknown> {
  return new Promise((resolve) => {
    if (signal.aborted) resolve(signal.reason);
    signal.addEventListener("abort", () => resolve(signal.reason), { once: true });
  });
}

/** Returns the error of a call that must fail. */
export const errorOf = (call: Promise<unknown>): Promise<unknown> =>
  call.then(
    (value) => Promise.reject(new Error(`the call has succeeded with ${String(value)}`)),
    (error: unknown) => error,
  );

/** Blocks this thread, like a long computation or a paused process. */
export const block = (ms: number): void => void Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms);

export const valuesOf = <Value>(map: ReadonlyMap<string, { readonly value: Value }>): Record<string, Value> =>
  Object.fromEntries([...map].map(([key, { value }]) => [key, value]));
