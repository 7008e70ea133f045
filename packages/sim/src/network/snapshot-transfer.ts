import { type DatabaseSink, emptyBytes, type MemberId } from "@quorate/base";
import type { OutgoingDatabase } from "@quorate/member";
import { decodeMessage, encodeMessage, type Message } from "@quorate/raft";
import type { Host } from "./host.ts";
import { EventKind, type EventScheduler, type SimProcess } from "../time/scheduler.ts";
import type { Link } from "./link.ts";

/** The part of the network that a transfer uses. */
interface Carrier {
  readonly scheduler: EventScheduler;
  link(from: Host, to: Host): Link;
  travelUs(link: Link): number;
}

interface Sender {
  readonly runId: string | undefined;
  isAddressee(to: Host, id: MemberId): boolean;
}

/** A snapshot that is being sent. */
export interface TransferParts {
  readonly from: Host;
  readonly fromProcess: SimProcess;
  readonly to: Host | undefined;
  readonly message: Message;
  readonly database: OutgoingDatabase;
}

/** Size of the pieces in which the database is sent. */
const pieceBytes = 64 * 1024;
/** Maximum duration of a piece on a slow link, so that the rest is faster soon after the fault has ended. */
const pieceMs = 500;
/** How often the sender checks whether the receiver has written the last piece. */
const writeCheckUs = 100;
/** The transfer fails when a piece does not arrive within this time. */
const giveUpUs = 5_000_000;

/**
 * Sends a database, and then the message that it belongs to, over its own connection. Either process may end during the
 * transfer.
 */
export class SnapshotTransfer {
  readonly #network: Carrier;
  readonly #sender: Sender;
  readonly #parts: TransferParts;
  readonly #toProcess: SimProcess | undefined;
  #pieces: Iterator<Uint8Array> | undefined;
  #chunk: Uint8Array = emptyBytes;
  #at = 0;
  #sink: DatabaseSink | undefined;
  /** The state of the last write of the receiver. */
  #write: "running" | "done" | "failed" = "done";
  #stalledUs = 0;
  #connection = 0;
  #reported = false;

  constructor(network: Carrier, sender: Sender, parts: TransferParts) {
    this.#network = network;
    this.#sender = sender;
    this.#parts = parts;
    this.#toProcess = parts.to?.process;
  }

  start(): void {
    const { database, to, from } = this.#parts;
    const source = database.chunks();
    if (!(Symbol.iterator in source)) throw new Error("databases are read synchronously here");
    this.#pieces = source[Symbol.iterator]();
    if (to !== undefined) this.#connection = this.#network.link(from, to).connection;
    this.#schedule(0);
  }

  #schedule(delayUs: number): void {
    this.#network.scheduler.after(delayUs, EventKind.snapshot, undefined, () => this.#step());
  }

  /** Sends one piece, if both processes and the link still work. */
  #step(): void {
    const { from, fromProcess, to } = this.#parts;
    if (!fromProcess.alive) {
      this.#abort();
      return;
    }
    if (to === undefined || to.member === undefined || to.process !== this.#toProcess || !to.process?.alive) {
      this.#fail();
      return;
    }
    const link = this.#network.link(from, to);
    if (link.connection !== this.#connection) {
      this.#fail();
      return;
    }
    const pausedUntilUs = Math.max(fromProcess.resumeUs, to.process.resumeUs);
    if (link.cut || link.halfOpen || pausedUntilUs > this.#network.scheduler.nowUs) {
      this.#stalledUs += 100_000;
      if (this.#stalledUs >= giveUpUs) this.#fail();
      else this.#schedule(100_000);
      return;
    }
    this.#stalledUs = 0;
    if (this.#write === "running") this.#schedule(writeCheckUs);
    else if (this.#write === "failed") this.#fail();
    else this.#send(to);
  }

  #send(to: Host): void {
    const { message, from } = this.#parts;
    const { member } = to;
    if (member === undefined) return;
    if (!this.#sender.isAddressee(to, message.to) || member.stateMachine.membership.isRemoved(message.from)) {
      this.#fail();
      return;
    }
    try {
      this.#sink ??= member.receiveDatabase(message.snapshot?.metadata.index ?? 0);
      const link = this.#network.link(from, to);
      const piece = this.#nextPiece(
        link.bytesPerMs === 0 ? pieceBytes : Math.min(pieceBytes, link.bytesPerMs * pieceMs),
      );
      if (piece === undefined) {
        this.#finish(to, this.#sink);
        return;
      }
      this.#await(this.#sink.write(piece));
      this.#schedule(
        link.arrivalUs(this.#network.travelUs(link), piece.length, 0, true) - this.#network.scheduler.nowUs,
      );
    } catch {
      // The receiver's disk has failed, or its process has ended.
      this.#fail();
    }
  }

  /** The sender waits for the receiver's disk. */
  #await(written: Promise<void> | void): void {
    if (written === undefined) return;
    this.#write = "running";
    written.then(
      () => {
        this.#write = "done";
      },
      () => {
        this.#write = "failed";
      },
    );
  }

  #nextPiece(bytesMax: number): Uint8Array | undefined {
    if (this.#at >= this.#chunk.length) {
      const next = this.#pieces?.next();
      if (next === undefined || next.done === true) return undefined;
      this.#chunk = next.value;
      this.#at = 0;
    }
    const piece = this.#chunk.slice(this.#at, this.#at + bytesMax);
    this.#at += piece.length;
    return piece;
  }

  #finish(to: Host, sink: DatabaseSink): void {
    const { message, database } = this.#parts;
    this.#sink = undefined;
    database.close();
    const bytes = encodeMessage(message);
    this.#network.scheduler.mixBytes(bytes);
    const process = this.#toProcess;
    this.#network.scheduler.after(giveUpUs, EventKind.snapshot, undefined, () => this.#report(false));
    sink.commit().then(
      () => {
        if (process?.alive !== true || to.process !== process) return;
        to.member?.step(decodeMessage(bytes), "streamed", this.#sender.runId);
        this.#report(true);
      },
      () => this.#report(false),
    );
  }

  #fail(): void {
    this.#abort();
    this.#parts.database.close();
    this.#report(false);
  }

  #abort(): void {
    const sink = this.#sink;
    this.#sink = undefined;
    if (this.#toProcess?.alive === true) sink?.abort();
  }

  #report(ok: boolean): void {
    if (this.#reported) return;
    this.#reported = true;
    const { from, fromProcess, message } = this.#parts;
    this.#network.scheduler.after(1_000, EventKind.snapshot, fromProcess, () =>
      from.member?.reportSnapshot(message.to, ok),
    );
  }
}
