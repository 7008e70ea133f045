import { emptyBytes, Fifo, type LogIndex, type MemberId } from "@quorate/base";
import type { NodeState } from "./node-state.ts";
import { EntryType, MessageType, newEntry } from "./types.ts";

/** A leader holds at most this number of unconfirmed reads. */
export const pendingReadsMax = 65_536;

const contextBytes = 8;

interface Read {
  readonly from: MemberId;
  readonly context: Uint8Array;
  readonly round: number;
}

/**
 * A leader's unconfirmed reads (§6.4). The reads of one turn share a numbered round. Heartbeats carry the newest number,
 * and answers echo it. So an echo proves that its heartbeat left after the reads of that round had arrived (rule 9). The
 * readers' own contexts could not prove this, because they can repeat.
 */
export class ReadRounds {
  readonly #node: NodeState;
  readonly #reads: Fifo<Read> = new Fifo();
  /** The commit index at the start of each open round. */
  readonly #commits: Fifo<LogIndex> = new Fifo();
  #started = 0;
  #hasNewReads = false;

  constructor(node: NodeState) {
    this.#node = node;
  }

  get hasOpenRound(): boolean {
    return this.#commits.length > 0;
  }

  /** Returns false if too many reads wait. */
  add(from: MemberId, context: Uint8Array): boolean {
    if (this.#reads.length >= pendingReadsMax) return false;
    this.#reads.push({ from, context, round: this.#started + 1 });
    this.#hasNewReads = true;
    return true;
  }

  /** Starts a round if reads wait for one, and tells whether it did. */
  maybeStart(): boolean {
    if (!this.#hasNewReads) return false;
    this.#hasNewReads = false;
    this.#started += 1;
    this.#commits.push(this.#node.log.commit);
    return true;
  }

  heartbeatContext(): Uint8Array {
    return this.hasOpenRound ? encodeRound(this.#started) : emptyBytes;
  }

  /** Returns the round in the answer to a heartbeat, or 0 if this leader has started no such round. */
  echoedIn(context: Uint8Array): number {
    const round = decodeRound(context);
    return round <= this.#started ? round : 0;
  }

  /** Answers the reads of all started rounds up to `confirmed`. */
  confirm(confirmed: number): void {
    const last = Math.min(confirmed, this.#started);
    for (let round = this.#started - this.#commits.length + 1; round <= last; round++) {
      const index = this.#commits.shift() as LogIndex;
      while (this.#reads.first?.round === round) this.#answer(this.#reads.shift() as Read, index);
    }
  }

  #answer({ from, context }: Read, index: LogIndex): void {
    if (from === this.#node.id) {
      this.#node.readStates.push({ index, context });
      return;
    }
    const answer = this.#node.send(MessageType.readIndexResp, from);
    answer.index = index;
    answer.entries = [newEntry(EntryType.normal, 0, 0, context)];
  }
}

/** Returns eight bytes, little-endian. */
export function encodeRound(round: number): Uint8Array {
  const bytes = new Uint8Array(contextBytes);
  for (let i = 0, rest = round; rest > 0; i++, rest = Math.floor(rest / 256)) bytes[i] = rest % 256;
  return bytes;
}

/** Returns 0 for a context of another size. */
export function decodeRound(context: Uint8Array): number {
  if (context.length !== contextBytes) return 0;
  let round = 0;
  for (let i = contextBytes - 1; i >= 0; i--) round = round * 256 + (context[i] as number);
  return round;
}
