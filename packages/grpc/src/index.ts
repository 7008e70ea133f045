export * from "./deadline.ts";
export { GrowingBuffer } from "./growing-buffer.ts";
export * from "./h2/flood-guard.ts";
export * from "./metadata.ts";
export { smallMessageBytes } from "./client/stream.ts";
export { GrpcResponseLimiter } from "./server/response-limiter.ts";
export * from "./server/calls.ts";
export type { HttpExchange, HttpHandler } from "./server/http-exchange.ts";
export type { GrpcServerObserver, GrpcServerOptions, Http1Handler, KeepaliveOptions } from "./server/options.ts";
export * from "./server/peer.ts";
export type { GrpcStreamHandler, GrpcUnaryHandler } from "./server/routes.ts";
export { type AttachOptions, GrpcServer, refuseHttp, type ServerStats } from "./server/server.ts";
export type { ReadingClient } from "./server/slow-readers.ts";
export * from "./status.ts";
export * from "./system-clock.ts";
export type { ClientCall } from "./client/call.ts";
export { GrpcClient } from "./client/client.ts";
export type {
  BackoffOptions,
  GrpcCallOptions,
  ClientKeepaliveOptions,
  ClientState,
  GrpcClientOptions,
  DialTarget,
} from "./client/options.ts";
export { type CallStatus, GrpcStatusError } from "./client/status.ts";
export type { UnaryCallback, UnaryReply } from "./client/unary.ts";
export type { HeaderField } from "./h2/header-field.ts";
export { deadlineNoticeMs } from "./server/grpc-stream.ts";
export { realTimers, type Timers } from "./real-timers.ts";
