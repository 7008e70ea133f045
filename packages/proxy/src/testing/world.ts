/** Both sides of a proxy in virtual time: its clients, and members that the test scripts. */
import { decodeKeyValue, encodeKeyValue, newResponseHeader, type ResponseHeader, Status } from "@quorate/api";
import {
  concatBytes,
  type FailDetails,
  type LogFields,
  type MemoryPool,
  type ProxyMemorySizes,
  type StreamCall,
  type UnaryCall,
  utf8Decode,
  utf8Encode,
} from "@quorate/base";
import { VirtualClock } from "@quorate/base/testing";
import { type Method, methods } from "@quorate/calls";
import { Caller, Client, type Fields, type Outcome } from "@quorate/client";
import { failed, fakeConnect, type FakeServerStream } from "@quorate/client/testing";
import { type ProxyContext, type ProxyRoutes, proxyRoutes } from "../context.ts";
import { contextFor } from "./context.ts";

type Failure = ReturnType<typeof failed>;

/** Replaces all bytes in a message by text, so that a test can compare them with literals. */
export function readable(value: unknown): unknown {
  if (value instanceof Uint8Array) return utf8Decode(value);
  if (Array.isArray(value)) return value.map(readable);
  if (typeof value !== "object" || value === null) return value;
  return Object.fromEntries(Object.entries(value).map(([name, inner]) => [name, readable(inner)]));
}

export const headerAt = (revision: number): ResponseHeader => ({ ...newResponseHeader(), revision });

export const pairOf = (key: string, value = "", modRevision = 1): Uint8Array =>
  encodeKeyValue({ key: utf8Encode(key), value: utf8Encode(value), modRevision });

export const keyOfPair = (pair: Uint8Array | undefined): string | undefined =>
  pair && utf8Decode(decodeKeyValue(pair).key);

const codecOf = (path: string): Method => methods.get(path) as Method;
const encoded = (path: string, response: object): Uint8Array =>
  response instanceof Uint8Array ? response : codecOf(path).encode(response);

/** A unary call that has reached a member. */
export interface MemberCall {
  readonly endpoint: string;
  readonly path: string;
  readonly message: Uint8Array;
  /** The decoded message, with text instead of bytes. */
  readonly request: unknown;
  readonly metadata: Fields;
  readonly timeoutMs: number | undefined;
  /** Whether the proxy may repeat it. */
  readonly isRead: boolean;
  isCancelled: boolean;
  /** @param response its fields, or its bytes. */
  answer(response: object): void;
  fail(status: number, message: string, more?: Partial<Failure>): void;
}

/** A stream that has reached a member. */
export class MemberStream {
  readonly raw: FakeServerStream;
  /** The decoded messages, with text instead of bytes. */
  readonly requests: unknown[] = [];
  isCancelled = false;
  isHalfClosed = false;
  onRequest: (request: unknown) => void = () => undefined;

  constructor(raw: FakeServerStream) {
    this.raw = raw;
    raw.onMessage((message) => {
      this.requests.push(readable(codecOf(raw.path).decode(message)));
      this.onRequest(this.requests.at(-1));
    });
    raw.onCancel(() => (this.isCancelled = true));
    raw.onHalfClose(() => (this.isHalfClosed = true));
  }

  /** @param response its fields, or its bytes. */
  send(response: object): void {
    this.raw.write(encoded(this.raw.path, response));
  }
}

export interface ClientOptions {
  readonly metadata?: Readonly<Record<string, string>>;
  readonly deadlineMs?: number;
}

/** A call or a stream of a client at the proxy. */
export class ProxiedCall {
  readonly answers: Uint8Array[] = [];
  failure: { readonly status: number; readonly message: string; readonly details: string | undefined } | undefined;
  isEnded = false;
  /** True while the proxy reads no messages. */
  isPaused = false;
  /** If false, the proxy is told to wait after each message. */
  reads = true;
  /** The bytes of requests that the proxy keeps. */
  heldBytes = 0;
  readonly atProxy: UnaryCall & StreamCall;
  #isCancelled = false;
  readonly #listeners: { message?: (message: Uint8Array) => void } & Partial<
    Record<"cancel" | "drain" | "halfClose", () => void>
  > = {};

  constructor(path: string, message: Uint8Array, { metadata = {}, deadlineMs }: ClientOptions = {}) {
    const take = (answer: Uint8Array | readonly Uint8Array[]): boolean => {
      this.answers.push(answer instanceof Uint8Array ? answer : concatBytes(answer));
      return this.reads;
    };
    const isCancelled = (): boolean => this.#isCancelled;
    this.atProxy = {
      path,
      message,
      deadlineMs,
      metadata: { get: (name) => metadata[name], pairs: () => Object.entries(metadata).flat() },
      peer: { address: "client" },
      get cancelled() {
        return isCancelled();
      },
      ownMessage: () => message,
      forgetMessage: () => undefined,
      respond: take,
      write: take,
      fail: (status, text, details?: FailDetails) => {
        this.failure ??= {
          status,
          message: text,
          details: details?.statusDetails && Buffer.from(details.statusDetails).toString(),
        };
      },
      end: () => (this.isEnded = true),
      pause: () => (this.isPaused = true),
      resume: () => (this.isPaused = false),
      holdRequest: (bytes) => (this.heldBytes = bytes),
      onMessage: (listener) => (this.#listeners.message = listener),
      onCancel: (listener) => (this.#listeners.cancel = () => listener("cancelled")),
      onDrain: (listener) => (this.#listeners.drain = listener),
      onHalfClose: (listener) => (this.#listeners.halfClose = listener),
    };
  }

  /** The last answer. @throws Error if there is none. */
  get answer(): Uint8Array {
    const last = this.answers.at(-1);
    if (last === undefined) throw new Error(`the call has no answer: ${this.failure?.message ?? "it still waits"}`);
    return last;
  }

  send(message: Uint8Array): void {
    this.#listeners.message?.(message);
  }

  halfClose(): void {
    this.#listeners.halfClose?.();
  }

  cancel(): void {
    this.#isCancelled = true;
    this.#listeners.cancel?.();
  }

  /** Reads again. */
  drain(): void {
    this.reads = true;
    this.#listeners.drain?.();
  }
}

/** Members that note all calls. The test answers them, or sets a handler. */
export class ScriptedMembers {
  readonly calls: MemberCall[] = [];
  readonly streams: MemberStream[] = [];
  /** By the path of the method. */
  readonly handlers: Record<string, (call: MemberCall) => void> = {};
  /** Returns a failure to refuse the stream. */
  onStream: (stream: MemberStream) => Failure | void = () => undefined;

  /** The last call. @throws Error if there is none. */
  get last(): MemberCall {
    const call = this.calls.at(-1);
    if (call === undefined) throw new Error("no call has reached a member");
    return call;
  }

  callsOf(path: string): MemberCall[] {
    return this.calls.filter((call) => call.path === path);
  }

  readonly connect: ReturnType<typeof fakeConnect> = (endpoint, ...rest) => {
    const stream = (raw: FakeServerStream): Failure | void => {
      const opened = new MemberStream(raw);
      this.streams.push(opened);
      return this.onStream(opened);
    };
    const transport = fakeConnect({ stream })(endpoint, ...rest);
    transport.unary = (path, message, { metadata, timeoutMs, isRead = false, signal }, done) => {
      let isOver = false;
      const finish = (outcome: Outcome): void => {
        if (!isOver) queueMicrotask(() => done(outcome));
        isOver = true;
        signal?.removeEventListener("abort", onAbort);
      };
      const call: MemberCall = {
        ...{ endpoint: endpoint.text, path, message, metadata, timeoutMs, isRead, isCancelled: false },
        get request() {
          return readable(codecOf(path).decode(message));
        },
        answer: (response) => finish({ ok: true, message: encoded(path, response) }),
        fail: (status, text, more) => finish({ ...failed(status, text), ...more }),
      };
      const onAbort = (): void => {
        call.isCancelled = !isOver;
        call.fail(Status.canceled, "context canceled");
      };
      signal?.addEventListener("abort", onAbort, { once: true });
      this.calls.push(call);
      this.handlers[path]?.(call);
    };
    return transport;
  };
}

export interface ProxyWorldOptions {
  readonly namespace?: string;
  readonly endpoints?: readonly string[];
  readonly memory?: Partial<ProxyMemorySizes>;
  readonly pool?: MemoryPool;
  readonly clock?: VirtualClock;
}

/** A proxy without services. The test registers those that it needs on `routes`. */
export class ProxyWorld {
  readonly clock: VirtualClock;
  readonly members: ScriptedMembers = new ScriptedMembers();
  readonly context: ProxyContext;
  readonly routes: ProxyRoutes;
  readonly logged: (LogFields & { readonly level: string; readonly message: string })[] = [];
  readonly #unary: Map<string, (call: UnaryCall) => void> = new Map();
  readonly #streams: Map<string, (stream: StreamCall) => void> = new Map();

  constructor({
    namespace = "",
    endpoints = ["member:1"],
    memory,
    pool,
    clock = new VirtualClock(),
  }: ProxyWorldOptions = {}) {
    this.clock = clock;
    const pause = (ms: number, signal?: AbortSignal): Promise<void> =>
      new Promise((resolve) => {
        clock.startTimer(ms, resolve);
        if (signal?.aborted === true) resolve();
        signal?.addEventListener("abort", () => resolve(), { once: true });
      });
    const nowMs = (): number => clock.nowMs();
    const caller = new Caller({ endpoints, connect: this.members.connect, followMembers: false, nowMs, pause });
    const base = contextFor({}, { namespace, clock });
    this.context = {
      ...base,
      caller,
      client: new Client(caller),
      memory: { ...base.memory, ...memory },
      pool: pool ?? base.pool,
      logger: { log: (level, message, fields) => void this.logged.push({ ...fields, level, message }) },
    };
    this.routes = proxyRoutes(
      {
        unary: (path, handle) => this.#unary.set(path, handle),
        stream: (path, handle) => this.#streams.set(path, handle),
      },
      this.context,
    );
  }

  /** Starts a call, and lets the proxy work without passing time. */
  async call(path: string, message: Uint8Array = new Uint8Array(0), options?: ClientOptions): Promise<ProxiedCall> {
    const call = this.begin(path, message, options);
    await this.clock.settle();
    return call;
  }

  /** Starts a call. @throws Error if the proxy has no such unary method. */
  begin(path: string, message: Uint8Array, options?: ClientOptions): ProxiedCall {
    const handle = this.#unary.get(path);
    if (handle === undefined) throw new Error(`the proxy has no unary method ${path}`);
    const call = new ProxiedCall(path, message, options);
    handle(call.atProxy);
    return call;
  }

  /** Opens a stream. @throws Error if the proxy has no such streaming method. */
  open(path: string, options?: ClientOptions): ProxiedCall {
    const handle = this.#streams.get(path);
    if (handle === undefined) throw new Error(`the proxy has no streaming method ${path}`);
    const call = new ProxiedCall(path, new Uint8Array(0), options);
    handle(call.atProxy);
    return call;
  }

  /** Answers the last call at a member, and lets the proxy work. */
  async answer(response: object = {}): Promise<void> {
    this.members.last.answer(response);
    await this.clock.settle();
  }

  /** Fails the last call at a member, and lets the proxy work. */
  async fail(status: number, message: string, more?: Partial<Failure>): Promise<void> {
    this.members.last.fail(status, message, more);
    await this.clock.settle();
  }
}
