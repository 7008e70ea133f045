/**
 * Clients and servers in memory, under virtual time, with deadlines and faults. Only for the tests of this package:
 * `index.ts` does not export it.
 */
import { getEventListeners } from "node:events";
import { errorTable, type KvErrorCode, Status } from "@quorate/api";
import { VirtualClock } from "@quorate/base/testing";
import { expect } from "vitest";
import { Caller } from "../caller.ts";
import type { CallerOptions } from "../calling/options.ts";
import { Client } from "../client.ts";
import type { Endpoint } from "../endpoint.ts";
import type {
  CallOptions,
  ConnectionLimits,
  Failure,
  Fields,
  Outcome,
  Stream,
  StreamListener,
  Transport,
  TlsOptions,
} from "../transport.ts";
import { Etcd } from "../typed/etcd.ts";
import { failed, fakeConnect, type FakeServerStream } from "./fake-network.ts";
import { VirtualTime } from "./virtual-time.ts";

export const answer = (message: Uint8Array = new Uint8Array(0)): Outcome => ({ ok: true, message });
export const refusal = (code: KvErrorCode): Failure => failed(errorTable[code][0], errorTable[code][1]);
export const refused: Failure = failed(Status.unavailable, "connection refused", true);
export const lost: Failure = failed(Status.unavailable, "connection lost");
export const unimplemented: Failure = failed(Status.unimplemented, "unknown method");
/** A handler that never answers. */
export const hang = (): Promise<never> => new Promise(() => undefined);

export interface Call extends CallOptions {
  readonly host: string;
  readonly path: string;
  /** The last two parts of the path, for example `KV/Range`. */
  readonly method: string;
  readonly message: Uint8Array;
  readonly atMs: number;
  /** Called if the client stops waiting. */
  onCancel?: () => void;
  /** Passes the call to the server of its host. */
  readonly forward: () => Promise<Outcome>;
}

export interface OpenedStream {
  readonly host: string;
  readonly method: string;
  readonly atMs: number;
  readonly server: FakeServerStream;
  readonly client: Stream;
  readonly requests: Uint8Array[];
  isOver: boolean;
}

export interface Dial {
  readonly host: string;
  readonly tls: TlsOptions | undefined;
  readonly limits: ConnectionLimits;
  readonly onLost: (() => void) | undefined;
  isClosed: boolean;
}

export interface Server {
  unary(call: Call): Outcome | Promise<Outcome>;
  stream?(stream: FakeServerStream): Failure | void;
}

/** Returns undefined to let the call pass. */
type Handler = (call: Call) => Outcome | undefined | Promise<Outcome>;

/** The state of a promise, for a test that looks at it from time to time. */
export interface Tracked<T> {
  state: "pending" | "resolved" | "rejected";
  value?: T;
  error?: unknown;
}

export function track<T>(promise: Promise<T>): Tracked<T> {
  const tracked: Tracked<T> = { state: "pending" };
  promise.then(
    (value) => Object.assign(tracked, { state: "resolved", value }),
    (error: unknown) => Object.assign(tracked, { state: "rejected", error }),
  );
  return tracked;
}

/** Reads a loop in the background. */
export function collect<T>(items: AsyncIterable<T>): { readonly items: T[]; readonly end: Tracked<void> } {
  const seen: T[] = [];
  const read = async (): Promise<void> => {
    for await (const item of items) seen.push(item);
  };
  return { items: seen, end: track(read()) };
}

export const listenersOf = (signal: AbortSignal): number => getEventListeners(signal, "abort").length;

const methodOf = (path: string): string => path.slice(path.lastIndexOf(".") + 1);

/** Later calls get no answer, so that a client that repeats them without a pause cannot stop the clock. */
const callsMax = 20_000;

export class TestNetwork {
  readonly time: VirtualTime;
  /** By host. Other hosts refuse connections. */
  readonly servers: Map<string, Server> = new Map();
  readonly calls: Call[] = [];
  readonly streams: OpenedStream[] = [];
  readonly dials: Dial[] = [];
  /** Sees each new stream before its server. Returns a failure to refuse it, or "held" to keep it from the server. */
  onStream: ((stream: FakeServerStream) => Failure | "held" | undefined) | undefined;
  readonly #rules: { readonly method: string; readonly handler: Outcome | Handler; left: number }[] = [];
  readonly #down: Set<string> = new Set();
  /** The calls that wait at each frozen host. */
  readonly #frozen: Map<string, (() => void)[]> = new Map();
  readonly #running: Map<Call, (outcome: Outcome) => void> = new Map();
  readonly #clients: { close(): Promise<void> }[] = [];

  constructor(clock: VirtualClock) {
    this.time = new VirtualTime(clock);
  }

  get nowMs(): number {
    return this.time.clock.nowMs();
  }

  sleep(ms: number): Promise<void> {
    return this.time.clock.sleep(ms);
  }

  /** Returns the error of a call, and the time that it took. */
  async failure(call: Promise<unknown>): Promise<{ readonly error: unknown; readonly afterMs: number }> {
    const startMs = this.nowMs;
    const error = await call.then(
      () => expect.unreachable("the call has succeeded"),
      (thrown: unknown) => thrown,
    );
    return { error, afterMs: this.nowMs - startMs };
  }

  /** By default, it has the address of each server, and does not follow the members. */
  caller(options: Partial<CallerOptions> = {}): Caller {
    const endpoints = [...this.servers.keys()].map((host) => `http://${host}:2379`);
    const caller = new Caller({ endpoints, followMembers: false, connect: this.connect, ...options });
    this.#clients.push(caller);
    return caller;
  }

  client(options: Partial<CallerOptions> = {}): Client {
    const client = new Client(this.caller(options));
    this.#clients.push(client);
    return client;
  }

  etcd(options: Partial<CallerOptions> = {}): Etcd {
    const etcd = new Etcd(this.caller(options));
    this.#clients.push(etcd);
    return etcd;
  }

  /** Starts servers that give each call the same handler, and accept each stream. */
  serve(hosts: string, unary: Server["unary"] = () => answer()): void {
    for (const host of hosts.split(" ")) this.servers.set(host, { unary });
  }

  /** Takes over the next calls of a method. Earlier rules come first. @returns a function that ends the rule. */
  on(method: string, handler: Outcome | Handler, times: number = Number.POSITIVE_INFINITY): () => void {
    const rule = { method, handler, left: times };
    this.#rules.push(rule);
    return () => {
      rule.left = 0;
    };
  }

  /** The next call of a method takes effect, but the connection ends before its response. */
  loseAnswer(method: string): void {
    this.on(method, (call) => call.forward().then(() => lost), 1);
  }

  callsOf(method: string): Call[] {
    return this.calls.filter((call) => call.method === method);
  }

  get openStreams(): OpenedStream[] {
    return this.streams.filter(({ isOver }) => !isOver);
  }

  /** Ends the connections to a host, and refuses new ones. */
  stop(host: string): void {
    this.#down.add(host);
    for (const [call, finish] of [...this.#running]) if (call.host === host) finish(lost);
    for (const stream of this.openStreams) if (stream.host === host) stream.server.fail(lost.status, lost.message);
    for (const dial of this.dials) if (dial.host === host && !dial.isClosed) dial.onLost?.();
  }

  /** The host keeps its connections, but answers only after `start`. */
  freeze(host: string): void {
    this.#frozen.set(host, []);
    for (const stream of this.openStreams) if (stream.host === host) stream.client.pause();
  }

  /** Ends `stop` and `freeze`. */
  start(host: string): void {
    const held = this.#frozen.get(host) ?? [];
    this.#down.delete(host);
    this.#frozen.delete(host);
    for (const resume of held) resume();
    for (const stream of this.openStreams) if (stream.host === host) stream.client.resume();
  }

  readonly connect = (
    endpoint: Endpoint,
    tls: TlsOptions | undefined,
    limits: ConnectionLimits,
    onLost: (() => void) | undefined,
  ): Transport => {
    const dial: Dial = { host: endpoint.host, tls, limits, onLost, isClosed: false };
    this.dials.push(dial);
    return {
      unary: (path, message, options, done) => this.#unary(dial, path, message, options, done),
      stream: (path, metadata, listener) => this.#stream(endpoint, path, metadata, listener),
      close: async () => {
        dial.isClosed = true;
      },
    };
  };

  #unary(dial: Dial, path: string, message: Uint8Array, options: CallOptions, done: (outcome: Outcome) => void): void {
    const { clock } = this.time;
    const { host, isClosed } = dial;
    const forward = async (): Promise<Outcome> => await (this.servers.get(host)?.unary(call) ?? refused);
    const call: Call = { ...options, host, path, method: methodOf(path), message, atMs: this.nowMs, forward };
    const finish = (outcome: Outcome): void => {
      if (!this.#running.delete(call)) return;
      deadline.cancel();
      options.signal?.removeEventListener("abort", onAbort);
      done(outcome);
    };
    const cancel = (failure: Failure): void => {
      finish(failure);
      call.onCancel?.();
    };
    const onAbort = (): void => cancel(failed(Status.canceled, "context canceled"));
    const deadline = clock.startTimer(options.timeoutMs, () => cancel(failed(Status.deadlineExceeded, "too late")));
    options.signal?.addEventListener("abort", onAbort, { once: true });
    this.#running.set(call, finish);
    if (this.calls.push(call) > callsMax) return;
    const isDown = this.#down.has(host);
    clock.nextTurn(() => {
      if (isClosed || options.signal?.aborted === true) onAbort();
      else if (isDown) finish(refused);
      else if (this.#running.has(call))
        this.#deliver(call).then(finish, (error: unknown) => expect.unreachable(String(error)));
    });
  }

  async #deliver(call: Call): Promise<Outcome> {
    const held = this.#frozen.get(call.host);
    if (held !== undefined) await new Promise<void>((resolve) => held.push(resolve));
    for (const rule of this.#rules) {
      if (rule.method !== call.method || rule.left === 0) continue;
      const outcome = typeof rule.handler === "function" ? rule.handler(call) : rule.handler;
      if (outcome === undefined) continue;
      rule.left -= 1;
      return await outcome;
    }
    return await call.forward();
  }

  #stream(endpoint: Endpoint, path: string, metadata: Fields, listener: StreamListener): Stream {
    const { host } = endpoint;
    let server!: FakeServerStream;
    const accept = (stream: FakeServerStream): Failure | void => {
      server = stream;
      // Keeps the clock from moving while streams fail one after the other.
      this.time.clock.nextTurn(() => undefined);
      const target = this.servers.get(host);
      if (this.streams.length > callsMax) return undefined;
      if (target === undefined || this.#down.has(host)) return refused;
      const verdict = this.onStream?.(stream);
      return verdict === "held" ? undefined : (verdict ?? target.stream?.(stream));
    };
    const client = fakeConnect({ stream: accept })(endpoint, undefined, 0).stream(path, metadata, {
      ...listener,
      ended: (end) => {
        opened.isOver = true;
        listener.ended(end);
      },
    });
    const method = methodOf(path);
    const opened: OpenedStream = { host, method, atMs: this.nowMs, server, client, requests: [], isOver: false };
    this.streams.push(opened);
    if (this.#frozen.has(host)) client.pause();
    return {
      ...client,
      pause: () => client.pause(),
      write: (message) => {
        opened.requests.push(message);
        return client.write(message);
      },
    };
  }

  /** Runs a test. Then closes its clients, which must leave no timer, connection, stream or warning behind. */
  run(body: () => Promise<void>): Promise<void> {
    return this.time.run(async () => {
      await body();
      this.#rules.length = 0;
      for (const host of this.#frozen.keys()) this.start(host);
      for (const client of this.#clients.reverse()) await client.close();
      for (const finish of [...this.#running.values()]) finish(lost);
      await this.sleep(1);
      expect([...this.time.timers].filter(({ keepsProcess }) => keepsProcess)).toHaveLength(0);
      // A lock that was not closed by itself has a short timer, which does not keep the process alive.
      await this.sleep(50);
      expect({
        timers: this.time.timers.size,
        connections: this.dials.filter(({ isClosed }) => !isClosed).map(({ host }) => host),
        streams: this.openStreams.map(({ method }) => method),
        warnings: this.time.warnings,
      }).toEqual({ timers: 0, connections: [], streams: [], warnings: [] });
    });
  }
}

/** Returns a test that runs in a network without servers. `test.each` passes its row after the network. */
export function inNetwork<Row extends unknown[]>(
  body: (net: TestNetwork, ...row: Row) => Promise<void>,
): (...row: Row) => Promise<void> {
  return (...row) => {
    const net = new TestNetwork(new VirtualClock());
    return net.run(() => body(net, ...row));
  };
}
