import type { ServerResponse } from "node:http";
import { hexId } from "@quorate/base";
import { decodeMessage, encodeMessage, type Message, MessageType } from "@quorate/raft";
import type { PeerContext, StreamKind } from "./context.ts";
import { Inbox } from "./inbox.ts";
import type { NeighbourLink } from "./neighbours.ts";
import { Pipeline } from "./dialing/pipeline.ts";
import { type SnapshotDatabase, SnapshotSender } from "./snapshots/snapshot-sender.ts";
import { StreamReader } from "./streams/stream-reader.ts";
import { StreamWriter } from "./streams/stream-writer.ts";

/** Warnings about dropped messages to one peer are logged at most this often. */
const logEveryMs = 1_000;

/** All connections between this member and one other member: two streams in each direction, posts and snapshots. */
export class Peer implements NeighbourLink {
  readonly context: PeerContext;
  readonly #writers: Record<StreamKind, StreamWriter>;
  readonly #readers: readonly StreamReader[];
  readonly #inbox: Inbox;
  readonly #pipeline: Pipeline;
  readonly #snapshots: SnapshotSender;
  #loggedMs = Number.NEGATIVE_INFINITY;
  #isStopped = false;

  constructor(context: PeerContext) {
    this.context = context;
    this.#inbox = new Inbox(context);
    this.#writers = { message: new StreamWriter(context, "message"), msgapp: new StreamWriter(context, "msgapp") };
    this.#readers = (["message", "msgapp"] as const).map(
      (kind) => new StreamReader(context, kind, this.#inbox, () => this.#meetNeighbour()),
    );
    this.#pipeline = new Pipeline(context);
    this.#snapshots = new SnapshotSender(context);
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
    else taken = this.#sendToNeighbour(message) || this.#pipeline.enqueue(message);
    if (!taken) this.#dropped(message);
  }

  sendSnapshot(message: Message, database: SnapshotDatabase): Promise<void> {
    return this.#snapshots.send(message, database);
  }

  /** Uses the response to a stream request of the peer. Its head must be sent already. */
  attach(kind: StreamKind, response: ServerResponse): void {
    this.#writers[kind].attach(response);
  }

  heartbeat(): void {
    this.#writers.message.heartbeat();
    this.#writers.msgapp.heartbeat();
  }

  activate(): void {
    this.context.activity.activate();
  }

  receive(message: Message, badge: string | undefined): number {
    const bytes = encodeMessage(message);
    this.context.traffic.receivedBytes += bytes.length;
    this.context.clock.nextTurn(() => {
      if (!this.#isStopped) this.#inbox.deliver(decodeMessage(bytes), badge);
    });
    return bytes.length;
  }

  stop(): void {
    this.#isStopped = true;
    for (const reader of this.#readers) reader.stop();
    this.#writers.message.stop();
    this.#writers.msgapp.stop();
    this.#pipeline.stop();
    this.#snapshots.stop();
  }

  /** Returns the other end of this link, if the peer is a neighbour that would accept the streams of this member. */
  #neighbourLink(): NeighbourLink | undefined {
    const { dialer, urls, host, peerId } = this.context;
    const neighbour = dialer.neighbourAt(urls.pick() ?? "");
    const isPeer = neighbour?.host.memberId === peerId && neighbour.host.clusterId === host.clusterId;
    return isPeer ? neighbour.linkOf(host.memberId) : undefined;
  }

  /** Returns false if the link needs streams. */
  #meetNeighbour(): boolean {
    const link = this.#neighbourLink();
    if (link === undefined) return false;
    link.activate();
    this.activate();
    return true;
  }

  #sendToNeighbour(message: Message): boolean {
    const link = this.#neighbourLink();
    if (link !== undefined) this.context.traffic.sentBytes += link.receive(message, this.context.host.badge);
    return link !== undefined;
  }

  #dropped(message: Message): void {
    const { host, peerId, logger, clock } = this.context;
    host.reportUnreachable(peerId);
    const now = clock.nowMs();
    if (now - this.#loggedMs < logEveryMs) return;
    this.#loggedMs = now;
    logger.log("warn", "dropped internal Raft message since sending buffer is full", {
      "message-type": message.type,
      "local-member-id": hexId(host.memberId),
      "remote-peer-id": hexId(peerId),
    });
  }
}
