/** A gateway with scripted HTTP connections, and the messages that its tests share. */
import {
  encodeLeaseKeepAliveRequest,
  encodeLeaseKeepAliveResponse,
  KVMethods,
  LeaseMethods,
  MaintenanceMethods,
} from "@quorate/api";
import { concatBytes, newScheduler, type Steps, type StreamCall, type UnaryCall } from "@quorate/base";
import { VirtualClock } from "@quorate/base/testing";
import { GrpcServer } from "@quorate/grpc";
import { type CommonNameRule, JsonGateway } from "../gateway/gateway.ts";
import type { HttpCall } from "../http/http-call.ts";
import { type Body, type HeaderValues, type HttpStream, type HttpStreamListener, joined } from "../http/http-stream.ts";

/** The connection of one request, and what its client sees. */
export class ScriptedConnection implements HttpStream {
  /** A start or a complete response begins with its status. */
  readonly sent: string[] = [];
  headers: HeaderValues = {};
  unreadBytes = 0;
  reads = true;
  isPaused = false;
  listener = undefined as unknown as HttpStreamListener;

  listen(listener: HttpStreamListener): void {
    this.listener = listener;
  }
  pause(): void {
    this.isPaused = true;
  }
  resume(): void {
    this.isPaused = false;
  }
  respond(status: number, headers: HeaderValues, body: Body): void {
    this.headers = headers;
    this.sent.push(`${status} ${joined(body).toString()}`);
  }
  start(status: number, headers: HeaderValues): void {
    this.headers = headers;
    this.sent.push(`${status}`);
  }
  write(body: Body): boolean {
    this.sent.push(joined(body).toString());
    return this.reads;
  }
  end(): void {
    this.sent.push("end");
  }
  destroy(): void {
    this.sent.push("destroyed");
  }
}

export type Handled = UnaryCall & StreamCall;
export type ScriptedRequest = Partial<HttpCall> & { readonly headers?: Record<string, string> };

export function setUpGateway(limits: ConstructorParameters<typeof GrpcServer>[0] = {}, txnOpsMax: number = 0) {
  const clock = new VirtualClock();
  const state = { commonNameRule: "ignored" as CommonNameRule, turns: 0 };
  // Each part of a long job takes a turn of its own.
  const lane = {
    continue: (run: () => void) => clock.nextTurn(run),
    run: async <T>(steps: Steps<T>): Promise<T> => {
      for (;;) {
        await new Promise<void>((resolve) => clock.nextTurn(resolve));
        state.turns += 1;
        const next = steps.next();
        if (next.done === true) return next.value;
      }
    },
  };
  const observed: unknown[][] = [];
  const note = (...facts: unknown[]): void => void observed.push(facts);
  const scheduler = { ...newScheduler(clock), clients: lane as never };
  const grpc = new GrpcServer({ clock, scheduler, observer: { callStarted: note, callEnded: note }, ...limits });
  const gateway = new JsonGateway(grpc, () => state.commonNameRule, txnOpsMax);
  /** The calls that have reached their handler, and what the handlers were told. */
  const calls = [] as Handled[];
  const events = [] as unknown[];
  const handler = (call: StreamCall): void => {
    calls.push(call as Handled);
    call.onCancel((reason) => events.push(reason));
    call.onMessage((message) => events.push(message));
    call.onHalfClose(() => events.push("half close"));
    call.onDrain(() => events.push("drain"));
  };
  for (const path of [KVMethods.put, LeaseMethods.leaseRevoke, "/unknown.Service/Method"]) gateway.unary(path, handler);
  for (const path of [LeaseMethods.leaseKeepAlive, MaintenanceMethods.snapshot]) gateway.stream(path, handler);
  const open = async (path: string, body?: string, { headers = {}, ...head }: ScriptedRequest = {}) => {
    const http = new ScriptedConnection();
    const call: Partial<HttpCall> = {
      method: "POST",
      peer: { address: "10.0.0.9" },
      header: (name) => headers[name],
      answer: (status, text, given) => http.respond(status, given, String(text)),
      admitsStream: () => true,
      stream: () => http,
      ...head,
    };
    await gateway.handle(call as HttpCall, path);
    const send = (text: string): void => http.listener.onData(Buffer.from(text));
    if (body !== undefined) send(body);
    return { http, send, call: calls.at(-1) as Handled };
  };
  return { clock, state, grpc, gateway, observed, calls, events, open };
}

export const putPath = "kv/put";
export const keepAlivePath = "lease/keepalive";
export const failedResponse = (status: number, code: number, message: string): string =>
  `${status} ${JSON.stringify({ error: message, code, message })}`;
export const renewal = (id: number): Uint8Array => encodeLeaseKeepAliveRequest({ id: BigInt(id) });
export const renewed = (ttl: number): Uint8Array => encodeLeaseKeepAliveResponse({ ttl });
export const resultLine = (ttl: number): string => `{"result":{"TTL":"${ttl}"}}\n`;
/** A response of this size. The unknown field 15 fills it. */
export const padded = (ttl: number, bytes: number): Uint8Array => {
  const length = bytes - 6;
  const head = Uint8Array.of(0x7a, (length & 0x7f) | 0x80, ((length >> 7) & 0x7f) | 0x80, length >> 14);
  return concatBytes([renewed(ttl), head, new Uint8Array(length)]);
};
export const okHeaders = { "Content-Type": "application/json", "Grpc-Metadata-Content-Type": "application/grpc" };
