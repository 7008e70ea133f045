import { MaintenanceMethods } from "@quorate/api";
import { type Call, statusNames, type UnaryCall } from "@quorate/base";
import { methods } from "@quorate/calls";
import type { GrpcServerObserver } from "@quorate/grpc";
import { Traffic } from "../traffic/traffic.ts";
import { Histogram, type MetricsWriter } from "./exposition.ts";
import { RequestDurations } from "./request-durations.ts";
import type { SlowCalls } from "./slow-requests.ts";

interface Method {
  readonly labels: { readonly grpc_type: string; readonly grpc_service: string; readonly grpc_method: string };
  started: number;
  readonly ended: number[];
  /** Undefined for the methods that etcd lacks. Some wait on purpose, which would raise its alert for slow calls. */
  readonly seconds: Histogram | undefined;
  /** The messages of streams. */
  received: number;
  sent: number;
}

/** As in etcd, the methods of these services appear from the start, so that rates are correct from the first call on. */
const declaredServices = /^\/(etcdserverpb|grpc\.health)\./;

const secondsBounds = [0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10];

/** Counts as etcd does: a unary call has one message each way even if it fails, and a read that ends a stream is one. */
function messagesOf({ labels, started, ended, received, sent }: Method): Record<"received" | "sent", number> {
  const ends = ended.reduce((sum, count) => sum + count, 0);
  if (labels.grpc_type === "unary") return { received: started, sent: ends };
  return { received: labels.grpc_type === "bidi_stream" ? received + ends : received, sent };
}

/** Counts gRPC calls by method and code. */
export class CallMetrics implements GrpcServerObserver {
  /** For `--metrics=extensive`. */
  hasHistograms = false;
  /** Told about each unary call that has taken longer than `ms`. */
  onSlow: SlowCalls | undefined;
  /** Told about each snapshot that a client has received. */
  onSnapshot: ((tookMs: number) => void) | undefined;
  readonly durations: RequestDurations = new RequestDurations();
  readonly traffic: Traffic = new Traffic();
  readonly #methods: Map<string, Method> = new Map();
  /** Only the messages count, without headers and frames. */
  #receivedBytes = 0;
  #sentBytes = 0;

  constructor() {
    for (const path of methods.keys()) if (declaredServices.test(path)) this.#add(path);
  }

  /** Returns undefined for an unknown method, because clients can invent names. */
  #add(path: string): Method | undefined {
    const kind = methods.get(path)?.kind;
    if (kind === undefined) return undefined;
    const [, service = "", method = ""] = path.split("/");
    const labels = { grpc_type: kind, grpc_service: service, grpc_method: method };
    const seconds = service.startsWith("quoratepb.") ? undefined : new Histogram(secondsBounds);
    const made: Method = { labels, started: 0, ended: statusNames.map(() => 0), seconds, received: 0, sent: 0 };
    this.#methods.set(path, made);
    return made;
  }

  callStarted(path: string): void {
    const method = this.#methods.get(path) ?? this.#add(path);
    if (method !== undefined) method.started += 1;
  }

  callEnded(path: string, isStream: boolean, code: number, tookMs: number): void {
    if (isStream && code === 0 && path === MaintenanceMethods.snapshot) this.onSnapshot?.(tookMs);
    const method = this.#methods.get(path) ?? this.#add(path);
    if (method === undefined) return;
    method.ended[code] = (method.ended[code] ?? 0) + 1;
    if (this.hasHistograms) method.seconds?.observe(tookMs / 1000);
  }

  unaryEnded(call: UnaryCall, code: number, tookMs: number, responseBytes: number): void {
    this.#receivedBytes += call.message.length;
    this.#sentBytes += responseBytes;
    if (call.readType !== undefined) this.durations.observe(call.readType, code === 0, tookMs);
    this.traffic.onUnary(call, tookMs, responseBytes);
    if (this.onSlow !== undefined && tookMs > this.onSlow.ms)
      this.onSlow.report(call, statusNames[code] ?? "", tookMs, responseBytes);
  }

  streamReceived(call: Call, message: Uint8Array): void {
    const method = this.#methods.get(call.path);
    if (method !== undefined) method.received += 1;
    this.#receivedBytes += message.length;
    this.traffic.onStreamRequest(call, message);
  }

  streamSent(call: Call, bytes: number): void {
    const method = this.#methods.get(call.path);
    if (method !== undefined) method.sent += 1;
    this.#sentBytes += bytes;
    this.traffic.onStreamResponse(call, bytes);
  }

  write(w: MetricsWriter): void {
    w.counter(
      "etcd_network_client_grpc_received_bytes_total",
      "Size of the messages from all clients, in bytes.",
      this.#receivedBytes,
    );
    w.counter(
      "etcd_network_client_grpc_sent_bytes_total",
      "Size of the messages to all clients, in bytes.",
      this.#sentBytes,
    );
    this.durations.write(w);
    const counted = [...this.#methods.values()];
    w.metric(
      "grpc_server_started_total",
      "counter",
      "gRPC calls that have begun, by method.",
      counted.map((method) => [method.labels, method.started] as const),
    );
    const handled = counted.flatMap((method) =>
      method.ended.map(
        (count, code) => [{ ...method.labels, grpc_code: statusNames[code] ?? String(code) }, count] as const,
      ),
    );
    w.metric("grpc_server_handled_total", "counter", "gRPC calls that have ended, by method and status code.", handled);
    w.histogram(
      "grpc_server_handling_seconds",
      "Time from the start of a gRPC call to its end. Needs --metrics=extensive.",
      this.hasHistograms ? counted.flatMap(({ labels, seconds }) => (seconds ? [[labels, seconds] as const] : [])) : [],
    );
    w.metric(
      "grpc_server_msg_received_total",
      "counter",
      "Requests of unary gRPC calls and messages in streams. The end of a bidirectional stream counts as one.",
      counted.map((method) => [method.labels, messagesOf(method).received] as const),
    );
    w.metric(
      "grpc_server_msg_sent_total",
      "counter",
      "Answers to unary gRPC calls, including errors, and messages in streams.",
      counted.map((method) => [method.labels, messagesOf(method).sent] as const),
    );
  }
}
