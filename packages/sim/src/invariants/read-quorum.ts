import { hexId, type LogIndex, type MemberId, type Term } from "@quorate/base";
import type { ConfState } from "@quorate/raft";
import { check } from "./violation.ts";

/** A read index that a member requested from its leader. */
interface Asked {
  /** Position in the order of all messages. */
  readonly at: number;
  /** The highest index that any member knew to be committed at that time. */
  readonly commit: LogIndex;
}

/** Heartbeats of one leader in one term, and their responses. */
interface LeaderHeartbeats {
  /** For each context the position at which the leader first sent it. */
  readonly sent: Map<string, number>;
  /** For each follower the newest heartbeat that it has answered. */
  readonly echoed: Map<MemberId, number>;
}

const askedMax = 4096;

/**
 * I13 for the leader: a read index is not older than the commit index at the time of the request, and a majority has
 * answered a heartbeat since then. A response to an earlier heartbeat does not prove that the leader still leads.
 */
export class ReadQuorum {
  #clock = 0;
  readonly #asked: Map<string, Asked> = new Map();
  readonly #heartbeats: Map<string, LeaderHeartbeats> = new Map();

  #heartbeatsOf(leader: MemberId, term: Term): LeaderHeartbeats {
    const key = `${leader} ${term}`;
    let heartbeats = this.#heartbeats.get(key);
    if (heartbeats === undefined) {
      heartbeats = { sent: new Map(), echoed: new Map() };
      this.#heartbeats.set(key, heartbeats);
    }
    return heartbeats;
  }

  onHeartbeat(leader: MemberId, term: Term, context: Uint8Array): void {
    if (context.length === 0) return;
    const { sent } = this.#heartbeatsOf(leader, term);
    const key = context.toHex();
    this.#clock += 1;
    if (!sent.has(key)) sent.set(key, this.#clock);
  }

  onEcho(from: MemberId, leader: MemberId, term: Term, context: Uint8Array): void {
    if (context.length === 0) return;
    const { sent, echoed } = this.#heartbeatsOf(leader, term);
    const at = sent.get(context.toHex()) ?? 0;
    if (at > (echoed.get(from) ?? 0)) echoed.set(from, at);
  }

  /** A member requests a read index from its leader. */
  onAsk(context: Uint8Array, commit: LogIndex): void {
    const key = context.toHex();
    this.#clock += 1;
    if (this.#asked.has(key)) return;
    if (this.#asked.size >= askedMax) this.#asked.clear();
    this.#asked.set(key, { at: this.#clock, commit });
  }

  /** The leader responds. @param config configuration in force on the leader. */
  onConfirm(
    leader: MemberId,
    term: Term,
    read: { readonly context: Uint8Array; readonly index: LogIndex },
    config: ConfState,
  ): void {
    const asked = this.#asked.get(read.context.toHex());
    if (asked === undefined) return;
    check(
      read.index >= asked.commit,
      "I13",
      () => `${hexId(leader)} answers a read with index ${read.index}, asked for when ${asked.commit} was committed`,
    );
    const { echoed } = this.#heartbeatsOf(leader, term);
    for (const voters of [config.voters, config.votersOutgoing]) {
      if (voters.length === 0) continue;
      let count = 0;
      for (const voter of voters) if (voter === leader || (echoed.get(voter) ?? 0) >= asked.at) count += 1;
      check(
        count > voters.length / 2,
        "I13",
        () =>
          `${hexId(leader)} confirms a read in term ${term} with ${count} of ${voters.map(hexId).join(" ")} heard since`,
      );
    }
  }
}
