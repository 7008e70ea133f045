/** The HTTP/2 stream of one attempt of a call. */
import { type Clock, type ResponseMemory, Status } from "@quorate/base";
import { ErrorCode } from "../h2/frames.ts";
import { FieldKind } from "../h2/header-field.ts";
import type { HeaderList } from "../h2/hpack-decoder.ts";
import type { Sender } from "../h2/sender.ts";
import { Http2Stream, type StreamSession } from "../h2/stream.ts";
import { canDecode, type MessageFault, MessageReader, type MessageSink } from "../message-reader.ts";
import { Metadata } from "../metadata.ts";
import { codeOfHttpStatus, codeOfReset } from "../status.ts";
import { type CallStatus, localStatus, readStatus } from "./status.ts";

/** Younger streams are reset a little later if they are cancelled. */
const newStreamMs = 1000;

/** Receives the response to a call. */
export interface AttemptSink {
  takeHeaders(metadata: Metadata): void;
  takeMessage(message: Uint8Array): void;
  /**
   * Reserves memory for the response if it is large. Streaming calls do not have this method: their readers pause them.
   *
   * @returns false if the rest of the response must wait for `receiveLarge`. The call may also have cancelled the stream.
   */
  reserve?(memory: ResponseMemory, bytes: number): boolean;
  /** The call has ended. Called once, as the last call. */
  takeStatus(status: CallStatus): void;
  takeDrain(): void;
  /** The server certainly has not processed the call, so it may be sent again. */
  takeUnprocessed(reason: string): void;
}

const resetNames: readonly string[] = [
  "NO_ERROR",
  "PROTOCOL_ERROR",
  "INTERNAL_ERROR",
  "FLOW_CONTROL_ERROR",
  "SETTINGS_TIMEOUT",
  "STREAM_CLOSED",
  "FRAME_SIZE_ERROR",
  "REFUSED_STREAM",
  "CANCEL",
  "COMPRESSION_ERROR",
  "CONNECT_ERROR",
  "ENHANCE_YOUR_CALM",
  "INADEQUATE_SECURITY",
  "HTTP_1_1_REQUIRED",
];

/** The part of the connection that a stream uses. */
export interface ClientStreamSession extends StreamSession {
  readonly clock: Clock;
  readonly sender: Sender;
  readonly messageBytesMax: number;
  readonly responseMemory: ResponseMemory | undefined;
  /** Returns received bytes to the flow-control windows. */
  consumed(stream: Http2Stream, bytes: number): void;
  resetStream(stream: Http2Stream, code: number): void;
  /** Resets a stream soon, because the server may not have seen its request yet. */
  resetLater(stream: Http2Stream): void;
}

/** If the client has `responseMemory`, larger responses need a reservation, and this is the first window of a stream. */
export const smallMessageBytes: number = 64 * 1024;
/** What a stream can receive in addition for a large message, so that distant servers can send at full speed. */
const largeWindowBytes = 1024 * 1024;

export class ClientStream extends Http2Stream implements MessageSink {
  declare readonly session: ClientStreamSession;
  readonly #sink: AttemptSink;
  #reader: MessageReader | undefined = undefined;
  #headersTaken = false;
  readonly #openedMs: number;
  #over = false;
  /** The caller has paused the call. Messages wait in `#waiting`, and the flow-control window is not extended. */
  #paused = false;
  #waiting: Uint8Array[] = [];
  #uncreditedBytes = 0;
  /** The sink was asked to reserve memory, or does not need to. */
  #isLarge = false;
  #lacksMemory = false;
  #status: CallStatus | undefined = undefined;

  constructor(session: ClientStreamSession, id: number, sink: AttemptSink) {
    super(session, id);
    this.#sink = sink;
    this.#openedMs = session.clock.nowMs();
  }

  takeHeaders(list: HeaderList, endStream: boolean): void {
    if (this.#over || this.#status !== undefined) return;
    if (list.tooLarge) {
      this.#giveUp(Status.internal, "the server's header list is too large");
      return;
    }
    const { fields } = list;
    if (endStream) {
      this.#status = readStatus(fields);
      return;
    }
    if (this.#headersTaken) {
      this.#giveUp(Status.internal, "the server sent headers twice");
      return;
    }
    let status = "";
    let contentType = "";
    let encoding: string | undefined;
    for (const { kind, value } of fields) {
      if (kind === FieldKind.status) status = value;
      else if (kind === FieldKind.contentType) contentType = value;
      else if (kind === FieldKind.grpcEncoding) encoding = value;
    }
    if (status.startsWith("1") && status.length === 3) return;
    this.#headersTaken = true;
    if (status !== "200") {
      this.#giveUp(codeOfHttpStatus(Number(status)), `unexpected HTTP status code ${status}`);
    } else if (!contentType.startsWith("application/grpc")) {
      this.#giveUp(Status.unknown, `unexpected content-type ${JSON.stringify(contentType)}`);
    } else if (!canDecode(encoding)) {
      this.#giveUp(Status.internal, `grpc: Decompressor is not installed for grpc-encoding "${encoding}"`);
    } else {
      this.#reader = new MessageReader(this, this.session.messageBytesMax, encoding);
      this.#sink.takeHeaders(Metadata.ofFields(fields));
    }
  }

  takeData(bytes: Buffer, start: number, end: number): void {
    if (this.#over) return;
    if (this.#reader === undefined) {
      this.#giveUp(Status.internal, "the server sent data before headers");
      return;
    }
    this.#reader.feed(bytes, start, end);
    this.#uncreditedBytes += end - start;
    const { responseMemory } = this.session;
    if (responseMemory !== undefined && !this.#isLarge) this.#reserve(responseMemory, this.#reader.incompleteLength);
    this.#credit();
  }

  #reserve(memory: ResponseMemory, bytes: number): void {
    if (this.#over || bytes <= smallMessageBytes) return;
    this.#isLarge = true;
    this.#lacksMemory = this.#sink.reserve?.(memory, bytes) === false;
    if (!this.#lacksMemory) this.receiveLarge();
  }

  /** Extends the flow-control window, because there is memory for a large message. Call this at most once. */
  receiveLarge(): void {
    this.#isLarge = true;
    this.#lacksMemory = false;
    this.#uncreditedBytes += largeWindowBytes;
    this.#credit();
  }

  /** Returns received bytes to the flow-control window, unless the server must wait. */
  #credit(): void {
    if (this.#over || this.#waiting.length > 0 || this.#lacksMemory) return;
    const bytes = this.#uncreditedBytes;
    this.#uncreditedBytes = 0;
    if (bytes > 0) this.session.consumed(this, bytes);
  }

  takeMessage(message: Uint8Array): void {
    if (this.#over) return;
    if (this.#paused || this.#waiting.length > 0) this.#waiting.push(message);
    else this.#sink.takeMessage(message);
  }

  takeFault(fault: MessageFault): void {
    this.#giveUp(fault.code, fault.message);
  }

  takeEnd(): void {
    if (this.#over) return;
    // The response is complete, so the server does not need the rest of the request.
    if (!this.localClosed) this.session.resetStream(this, ErrorCode.noError);
    this.#status ??= localStatus(Status.internal, "the server closed the stream without sending trailers");
    this.#deliver();
  }

  takeReset(code: number, reason: string, lost: boolean): void {
    if (this.#over || this.#status !== undefined) return;
    if (lost) {
      this.#finish(localStatus(Status.unavailable, `connection lost: ${reason}`));
    } else if (code === ErrorCode.refusedStream && !this.#headersTaken) {
      this.#over = true;
      this.#sink.takeUnprocessed("the server refused the stream");
    } else {
      const text = `stream terminated by RST_STREAM with error code: ${resetNames[code] ?? code}`;
      this.#finish(localStatus(codeOfReset(code), text));
    }
  }

  takeDrain(): void {
    if (!this.#over) this.#sink.takeDrain();
  }

  /** The server has announced that it will not process this stream. */
  takeUnprocessed(reason: string): void {
    if (this.#over) return;
    this.#over = true;
    this.#sink.takeUnprocessed(reason);
  }

  pause(): void {
    this.#paused = true;
  }

  resume(): void {
    this.#paused = false;
    this.#deliver();
  }

  /** Ends the attempt without telling the sink. */
  cancel(): void {
    if (this.#over) return;
    this.#over = true;
    // Servers take many streams that are opened and reset at once for an attack.
    const isNew = this.session.clock.nowMs() - this.#openedMs < newStreamMs;
    if (this.#headersTaken || !isNew) this.session.resetStream(this, ErrorCode.cancel);
    else this.session.resetLater(this);
  }

  #deliver(): void {
    while (!this.#paused && this.#waiting.length > 0 && !this.#over) {
      const batch = this.#waiting;
      this.#waiting = [];
      let taken = 0;
      while (taken < batch.length && !this.#paused && !this.#over) {
        this.#sink.takeMessage(batch[taken++] as Uint8Array);
      }
      if (taken < batch.length) this.#waiting = [...batch.slice(taken), ...this.#waiting];
    }
    if (this.#waiting.length > 0 || this.#over) return;
    this.#credit();
    if (this.#status !== undefined && !this.#paused) this.#finish(this.#status);
  }

  #giveUp(code: number, message: string): void {
    if (this.#over) return;
    this.session.resetStream(this, ErrorCode.cancel);
    this.#finish(localStatus(code, message));
  }

  #finish(status: CallStatus): void {
    if (this.#over) return;
    this.#over = true;
    this.#sink.takeStatus(status);
  }
}
