import type { ServerResponse } from "node:http";
import type { Socket } from "node:net";
import { hexId, invariant, errorText } from "@quorate/base";
import { distrustedEvent } from "@quorate/platform";
import { entryMemory, type Message, MessageType } from "@quorate/raft";
import { ChunkBuilder } from "../codecs/chunk-builder.ts";
import type { PeerContext, StreamKind } from "../context.ts";
import { type FrameEncoder, messageEncoder } from "../codecs/message-codec.ts";
import { MsgAppEncoder } from "../codecs/msgapp-codec.ts";

/** Messages of this size are encoded at once. The others wait until the socket can send. */
const batchBytesMax = 1024 * 1024;
/** The last chunk of a chunked body. */
const lastChunk = "0\r\n\r\n";
/** The time for the peer to read the end of a stream and to close the connection. */
const endMs = 1000;

/** The names of the streams in etcd's log lines. */
export const streamTitle: Record<StreamKind, string> = { message: "stream Message", msgapp: "stream MsgApp v2" };

/**
 * Sends one kind of messages to one peer. The peer has requested the stream, so the messages are the body of the
 * response.
 *
 * ```
 * detached --attach--> attached --attach--> attached (the older connection ends)
 *     ^                   |
 *     +--- close, error --+   queued messages are lost and reported
 * ```
 *
 * All messages of one turn are sent together. After the head of the response, the messages are written directly to the
 * socket.
 */
export class StreamWriter {
  readonly #peer: PeerContext;
  readonly #kind: StreamKind;
  readonly #builder: ChunkBuilder = new ChunkBuilder();
  readonly #flushSoon: () => void = () => this.#flush();
  #encoder: FrameEncoder = messageEncoder;
  #socket: Socket | undefined;
  #queue: Message[] = [];
  /** The size of the proposals in the queue. */
  #proposedBytes = 0;
  #scheduled = false;
  #stopped = false;

  constructor(peer: PeerContext, kind: StreamKind) {
    this.#peer = peer;
    this.#kind = kind;
  }

  attached(): boolean {
    return this.#socket !== undefined;
  }

  /** Uses the connection of `response`. The head of the response must be sent already. */
  attach(response: ServerResponse): void {
    const socket = response.socket;
    if (socket === null || socket.destroyed) return;
    if (this.#stopped) {
      this.#end(socket);
      return;
    }
    this.#detach("closed by a newer stream", true);
    this.#socket = socket;
    this.#encoder = this.#kind === "msgapp" ? new MsgAppEncoder() : messageEncoder;
    socket.setNoDelay(true);
    socket.setTimeout(this.#peer.limits.writeTimeoutMs);
    let cause: unknown = "closed by the peer";
    socket.once("error", (error) => {
      cause = error;
    });
    socket.once("timeout", () => {
      cause = "i/o timeout";
    });
    socket.once("close", () => {
      if (this.#socket === socket) this.#lost(cause);
    });
    // A regular end loses no message. The next ones take the pipeline until the peer has called again.
    socket.once(distrustedEvent, () => {
      this.#flush();
      if (this.#socket === socket) this.#detach("the cluster key or the revocation list has changed", true);
    });
    socket.on("drain", this.#flushSoon);
    this.#peer.activity.onStreamOpened();
    this.#log("info", "established TCP streaming connection with remote peer");
    this.heartbeat();
  }

  /**
   * Queues a message. It is sent at the end of this turn. The stream must be attached.
   *
   * @returns false if the queue is full. Then the message is dropped.
   */
  enqueue(message: Message): boolean {
    invariant(this.#socket !== undefined, "a message for a stream that is not attached");
    const { streamQueueMax, queuedBytesMax } = this.#peer.limits;
    if (this.#queue.length >= streamQueueMax) return false;
    if (message.type === MessageType.prop) {
      const bytes = entryMemory(message.entries);
      if (this.#proposedBytes > 0 && this.#proposedBytes + bytes > queuedBytesMax) return false;
      this.#proposedBytes += bytes;
    }
    this.#queue.push(message);
    if (!this.#scheduled) {
      this.#scheduled = true;
      process.nextTick(this.#flushSoon);
    }
    return true;
  }

  /**
   * Sends a heartbeat, so that the read timeout of the peer starts again. Not needed while the socket still has data.
   */
  heartbeat(): void {
    const socket = this.#socket;
    if (socket === undefined || socket.writableLength > 0) return;
    this.#encoder.heartbeat(this.#builder);
    this.#write(socket);
  }

  /** Closes the stream permanently. */
  stop(): void {
    this.#stopped = true;
    this.#detach("stopped", false);
  }

  #flush(): void {
    this.#scheduled = false;
    const socket = this.#socket;
    if (socket === undefined) return;
    const queue = this.#queue;
    const builder = this.#builder;
    let written = 0;
    while (written < queue.length && socket.writableLength < this.#peer.limits.streamBufferBytesMax) {
      while (written < queue.length && builder.size() < batchBytesMax) {
        const message = queue[written++] as Message;
        if (message.type === MessageType.prop) this.#proposedBytes -= entryMemory(message.entries);
        this.#encoder.message(message, builder);
      }
      this.#write(socket);
    }
    // On a slow link the queue is never empty, and it must not keep the entries of written messages alive.
    queue.splice(0, written);
  }

  #write(socket: Socket): void {
    const parts = this.#builder.take();
    for (const part of parts) this.#peer.traffic.sentBytes += part.length;
    if (parts.length === 1) {
      socket.write(parts[0] as Uint8Array);
      return;
    }
    socket.cork();
    for (const part of parts) socket.write(part);
    socket.uncork();
  }

  #lost(cause: unknown): void {
    this.#peer.activity.deactivate(`failed to write to ${this.#kind} stream`, cause);
    this.#detach(errorText(cause), true);
  }

  /** Ends the connection regularly if it is still open. */
  #detach(reason: string, report: boolean): void {
    const socket = this.#socket;
    if (socket === undefined) return;
    this.#socket = undefined;
    this.#peer.activity.onStreamClosed();
    socket.off("drain", this.#flushSoon);
    if (!socket.destroyed) this.#end(socket);
    const lost = this.#queue.length > 0 || socket.destroyed;
    this.#queue = [];
    this.#proposedBytes = 0;
    this.#log("warn", "lost TCP streaming connection with remote peer", reason);
    if (report && lost) this.#peer.host.reportUnreachable(this.#peer.peerId);
  }

  /** Anybody can open a stream as a peer. Without the time limit, each replaced connection could stay open. */
  #end(socket: Socket): void {
    socket.end(lastChunk);
    const timer = this.#peer.clock.startTimer(endMs, () => socket.destroy());
    socket.once("close", () => timer.cancel());
  }

  #log(level: "info" | "warn", message: string, error?: string): void {
    this.#peer.logger.log(level, message, {
      "stream-writer-type": streamTitle[this.#kind],
      "local-member-id": hexId(this.#peer.host.memberId),
      "remote-peer-id": hexId(this.#peer.peerId),
      ...(error === undefined ? {} : { error }),
    });
  }
}
