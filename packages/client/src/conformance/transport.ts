/** Conformance suite for `Transport`. The real implementation and the fake one pass it. */
import { getEventListeners } from "node:events";
import { Status } from "@quorate/api";
import { expect, test } from "vitest";
import type { FakeCall, FakeServers, FakeServerStream } from "../testing/index.ts";
import type { Outcome, Stream, StreamEnd, StreamListener, Transport } from "../transport.ts";

const text = (bytes: Uint8Array): string => Buffer.from(bytes).toString();
const bytes = (words: string): Uint8Array => Buffer.from(words);
const path = "/test.Service/Method";

/** A promise and the function that resolves it. */
function gate<T = void>(): { readonly passed: Promise<T>; readonly open: (value: T) => void } {
  let open: (value: T) => void = () => undefined;
  const passed = new Promise<T>((resolve) => {
    open = resolve;
  });
  return { passed, open };
}

/** Records the events of a stream. */
class Recorder implements StreamListener {
  readonly messages: string[] = [];
  readonly seen: string[] = [];
  end: StreamEnd | undefined = undefined;
  #wake: (() => void)[] = [];

  #note(what: string): void {
    this.seen.push(what);
    for (const wake of this.#wake.splice(0)) wake();
  }

  headers(): void {
    this.#note("headers");
  }

  message(message: Uint8Array): void {
    this.messages.push(text(message));
    this.#note("message");
  }

  drained(): void {
    this.#note("drained");
  }

  ended(end: StreamEnd): void {
    this.end = end;
    this.#note("ended");
  }

  async until(condition: () => boolean): Promise<void> {
    while (!condition()) await new Promise<void>((resolve) => this.#wake.push(resolve));
  }
}

/** Starts a server with these handlers, and returns a transport to it. */
export type MakeTransport = (servers: FakeServers, onLost?: () => void) => Promise<Transport>;

/** Registers the tests. */
export function transportConformance(name: string, make: MakeTransport): void {
  const open = async (serve: (stream: FakeServerStream) => void): Promise<{ stream: Stream; seen: Recorder }> => {
    const transport = await make({ stream: serve });
    const seen = new Recorder();
    return { stream: transport.stream(path, [["mark", "1"]], seen), seen };
  };

  test(`${name}: a stream carries messages in both directions, and delivers headers and status`, async () => {
    const { stream, seen } = await open((server) => {
      server.onMessage((message) => server.write(bytes(`${text(message)} ${server.metadata[0]?.join("=")}`)));
      server.onHalfClose(() => server.end());
    });
    stream.write(bytes("a"));
    stream.write(bytes("b"));
    stream.end();
    await seen.until(() => seen.end !== undefined);
    expect(seen.messages).toEqual(["a mark=1", "b mark=1"]);
    expect(seen.seen).toEqual(["headers", "message", "message", "ended"]);
    expect(seen.end).toEqual({ ok: true });
  });

  test(`${name}: a refused stream ends with the server's status and text`, async () => {
    const { seen } = await open((server) => server.fail(Status.unavailable, "etcdserver: no leader"));
    await seen.until(() => seen.end !== undefined);
    expect(seen.end).toMatchObject({ ok: false, status: Status.unavailable, message: "etcdserver: no leader" });
    expect(seen.seen).toEqual(["ended"]);
  });

  test(`${name}: the server sees the cancellation of a stream`, async () => {
    const cancelled = gate();
    const { stream, seen } = await open((server) => {
      server.onCancel(() => cancelled.open());
      server.sendHeaders();
    });
    await seen.until(() => seen.seen.includes("headers"));
    stream.cancel();
    stream.cancel();
    await cancelled.passed;
    expect(seen.end).toMatchObject({ ok: false, status: Status.canceled });
    expect(seen.seen).toEqual(["headers", "ended"]);
  });

  test(`${name}: a paused stream delivers nothing until it is resumed`, async () => {
    const { stream, seen } = await open((server) => {
      server.onMessage((message) => server.write(message));
    });
    stream.write(bytes("first"));
    await seen.until(() => seen.messages.length === 1);
    stream.pause();
    stream.write(bytes("second"));
    for (let turn = 0; turn < 50; turn++) await new Promise((resolve) => setImmediate(resolve));
    expect(seen.messages).toEqual(["first"]);
    stream.resume();
    await seen.until(() => seen.messages.length === 2);
    stream.cancel();
  });

  test(`${name}: a writer must wait while the server does not read, and gets a signal to continue`, async () => {
    const server = gate<FakeServerStream>();
    const last = gate();
    let received = 0;
    const { stream, seen } = await open((one) => {
      one.onMessage((message) => {
        received += 1;
        if (message.length === 4) last.open();
      });
      one.pause();
      one.sendHeaders();
      server.open(one);
    });
    await seen.until(() => seen.seen.includes("headers"));
    const block = new Uint8Array(256 * 1024);
    let written = 1;
    while (stream.write(block)) written += 1;
    expect(written).toBeLessThan(100);
    (await server.passed).resume();
    await seen.until(() => seen.seen.includes("drained"));
    stream.write(bytes("last"));
    await last.passed;
    expect(received).toBe(written + 1);
    stream.cancel();
  });

  test(`${name}: the server sees the cancellation of an aborted unary call`, async () => {
    const started = gate();
    const cancelled = gate();
    const unary = (call: FakeCall): undefined => {
      call.onCancel(() => cancelled.open());
      started.open();
    };
    const transport = await make({ unary });
    const controller = new AbortController();
    const outcome = new Promise<Outcome>((resolve) => {
      const options = { metadata: [], timeoutMs: 60_000, signal: controller.signal };
      transport.unary(path, bytes("x"), options, resolve);
    });
    await started.passed;
    controller.abort();
    expect(await outcome).toMatchObject({ ok: false, status: Status.canceled });
    await cancelled.passed;
  });

  test(`${name}: the owner learns that the server has ended the connection, also without a running call`, async () => {
    const lost = gate();
    let losses = 0;
    let hangUp: () => void = () => undefined;
    const unary = (call: FakeCall): Outcome => {
      hangUp = call.hangUp;
      return { ok: true, message: call.message };
    };
    const transport = await make({ unary }, () => {
      losses += 1;
      lost.open();
    });
    const call = (): Promise<Outcome> =>
      new Promise((resolve) => transport.unary(path, bytes("x"), { metadata: [], timeoutMs: 60_000 }, resolve));
    expect(await call()).toMatchObject({ ok: true });
    expect(losses).toBe(0);
    hangUp();
    await lost.passed;
    expect(await call()).toMatchObject({ ok: true });
    await transport.close();
    expect(losses).toBe(1);
  });

  test(`${name}: unary calls remove their listeners from the caller's signal`, async () => {
    const transport = await make({ unary: () => ({ ok: true, message: new Uint8Array(0) }) });
    const { signal } = new AbortController();
    for (let i = 0; i < 3; i++) {
      const options = { metadata: [], timeoutMs: 60_000, signal };
      await new Promise<Outcome>((resolve) => transport.unary(path, bytes("x"), options, resolve));
    }
    expect(getEventListeners(signal, "abort")).toEqual([]);
  });
}
