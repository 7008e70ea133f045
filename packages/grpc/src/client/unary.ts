/** Unary calls of the client: one request, one response. */
import { type ResponseMemory, Status } from "@quorate/base";
import { Metadata } from "../metadata.ts";
import { GrpcClientCall, type GrpcCallOwner } from "./call.ts";
import type { GrpcCallOptions } from "./options.ts";
import { type CallStatus, GrpcStatusError, localStatus } from "./status.ts";

export interface UnaryReply {
  /** May be a view of a larger chunk of memory, which stays allocated as long as you keep the message. */
  readonly message: Uint8Array;
  readonly headers: Metadata;
  readonly trailers: Metadata;
}

/** Called with either an error or a reply. */
export type UnaryCallback = (error: GrpcStatusError | undefined, reply: UnaryReply | undefined) => void;

export class UnaryClientCall extends GrpcClientCall {
  readonly #callback: UnaryCallback;
  #headers: Metadata | undefined = undefined;
  #message: Uint8Array | undefined = undefined;
  #messages = 0;
  /** The memory of a large response. */
  #reservation: ReturnType<ResponseMemory["reserve"]> | undefined = undefined;

  constructor(client: GrpcCallOwner, path: string, options: GrpcCallOptions, callback: UnaryCallback) {
    super(client, path, options);
    this.#callback = callback;
  }

  override takeHeaders(metadata: Metadata): void {
    super.takeHeaders(metadata);
    this.#headers = metadata;
  }

  reserve(memory: ResponseMemory, bytes: number): boolean {
    // The response to an earlier attempt may have reserved it.
    this.#reservation ??= memory.reserve(bytes, () => this.continueResponse());
    if (this.#reservation.waits) this.pauseResponse();
    return !this.#reservation.waits;
  }

  override takeMessage(message: Uint8Array): void {
    this.#messages += 1;
    this.#message = message;
  }

  protected override onOver(status: CallStatus): void {
    this.#reservation?.close();
    if (status.code !== Status.ok) {
      this.#callback(new GrpcStatusError(status), undefined);
    } else if (this.#message === undefined || this.#messages !== 1) {
      const text = `the server answered a unary call with ${this.#messages} messages`;
      this.#callback(new GrpcStatusError(localStatus(Status.internal, text)), undefined);
    } else {
      const headers = this.#headers ?? new Metadata();
      this.#callback(undefined, { message: this.#message, headers, trailers: status.trailers });
    }
  }
}
