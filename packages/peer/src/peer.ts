import type { ServerResponse } from "node:http";
import { hexId, LogThrottle } from "@quorate/base";
import { type Message, MessageType } from "@quorate/raft";
import type { PeerContext, StreamKind } from "./context.ts";
import { Inbox } from "./inbox.ts";
import { Pipeline } from "./dialing/pipeline.ts";
import { type SnapshotDatabase, SnapshotSender } from "./snapshots/snapshot-sender.ts";
import { StreamReader } from "./streams/stream-reader.ts";
import { StreamWriter } from "./streams/stream-writer.ts";

/** Warnings about dropped messages to one peer are logged at most this often. */
const logEveryMs = 1_000;

/** All connections between this member and one other member: two streams in each direction, posts and snapshots. */
export class Peer {
  readonly context: PeerContext;
  readonly #writers: Record<StreamKind, StreamWriter>;
  readonly #readers: readonly StreamReader[];
  readonly #pipeline: Pipeline;
  readonly #snapshots: SnapshotSender;
  readonly #logThrottle: LogThrottle;

  constructor(context: PeerContext) {
    const inbox = new Inbox(context);
    this.context = context;
    this.#writers = { message: new StreamWriter(context, "message"), msgapp: new StreamWriter(context, "msgapp") };
    this.#readers = [new StreamReader(context, "message", inbox), new StreamReader(context, "msgapp", inbox)];
    this.#pipeline = new Pipeline(context);
    this.#snapshots = new SnapshotSender(context);
    this.#logThrottle = new LogThrottle(() => context.clock.nowMs(), logEveryMs);
    context.activity.onReached = () => this.#redialNow();
  }

  updateUrls(urls: readonly string[]): void {
    this.context.urls.onAdvertised(urls);
    this.#redialNow();
  }

  #redialNow(): void {
    for (const reader of this.#readers) reader.redialNow();
    this.#pipeline.refusals.reset();
  }

  start(): void {
    for (const reader of this.#readers) reader.start();
  }

  /** Sends a message on its stream. Appends have their own stream. Without a stream, the message is posted. */
  send(message: Message): void {
    const { msgapp, message: general } = this.#writers;
    let taken: boolean;
    if (message.type === MessageType.app && msgapp.attached()) taken = msgapp.enqueue(message);
    else if (general.attached()) taken = general.enqueue(message);
    else taken = this.#pipeline.enqueue(message);
    if (!taken) this.#dropped(message);
  }

  sendSnapshot(message: Message, database: SnapshotDatabase): Promise<void> {
    return this.#snapshots.send(message, database);
  }

  /** Uses the response to a stream request of the peer. Its head must be sent already. */
  attach(kind: StreamKind, response: ServerResponse): void {
    this.#writers[kind].attach(response);
  }

  /** Whether the peer has a stream open that it has dialled. */
  get hasDialled(): boolean {
    return this.#writers.message.attached();
  }

  heartbeat(): void {
    this.#writers.message.heartbeat();
    this.#writers.msgapp.heartbeat();
  }

  stop(): void {
    for (const reader of this.#readers) reader.stop();
    this.#writers.message.stop();
    this.#writers.msgapp.stop();
    this.#pipeline.stop();
    this.#snapshots.stop();
  }

  #dropped(message: Message): void {
    const { host, peerId, logger } = this.context;
    host.reportUnreachable(peerId);
    if (!this.#logThrottle.passes("")) return;
    logger.log("warn", "dropped internal Raft message since sending buffer is full", {
      "message-type": message.type,
      "local-member-id": hexId(host.memberId),
      "remote-peer-id": hexId(peerId),
    });
  }
}
