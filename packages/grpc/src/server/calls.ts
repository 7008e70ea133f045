/** What the calls of gRPC have in addition to those of any transport. */
import type { Call, StreamCall, UnaryCall } from "@quorate/base";
import type { Metadata } from "../metadata.ts";
import type { RemoteEnd } from "./peer.ts";

export interface CallBase extends Call {
  readonly metadata: Metadata;
  readonly authority: string;
  readonly peer: RemoteEnd;
  /** Adds response headers. They are sent with the first message. Later calls have no effect. */
  setHeaders(metadata: Metadata): void;
  /** Adds trailers. They are also sent with an error. */
  setTrailers(metadata: Metadata): void;
}

export type ServerCall = CallBase & UnaryCall;

export interface ServerStream extends CallBase, Omit<StreamCall, keyof Call> {
  /** Sends the response headers now. Otherwise they are sent with the first message. */
  sendHeaders(): void;
}

/** A stream whose request has not arrived completely. */
export interface IncompleteRequest {
  /** A refused request can be sent again, but a refused stream loses all its watches. */
  readonly isStream?: boolean;
  /** Answers the request with an error, and releases its bytes. */
  refuseIncomplete(): void;
}
