/**
 * Detects a follower that hears its leader, but receives no entries. With a wrong MTU, heartbeats pass and appends vanish,
 * so watches would stay silent without an error.
 *
 * An idle cluster sends no entries either. A linearizable read tells the two apart, because it times out only in the first
 * case. The member reads itself, because its clients may only watch.
 */
import { noMember } from "@quorate/base";
import type { Member } from "@quorate/member";

/** Number of checks without a new entry before each read. */
const quietChecksMin = 3;

/** A time in which neither the log nor the term has changed. */
interface QuietPeriod {
  readonly position: string;
  checks: number;
  hasTimedOut: boolean;
}

export class ReplicationCheck {
  readonly #member: Member;
  #quiet: QuietPeriod | undefined;

  constructor(member: Member) {
    this.#member = member;
  }

  reset(): void {
    this.#quiet = undefined;
  }

  /** Call this once per election timeout. Returns true once for each read that has timed out without a new entry. */
  check(): boolean {
    const { lead, isLeader, term, lastIndex, applied, isReceivingSnapshot } = this.#member;
    const position = `${term} ${lastIndex}`;
    // An election, a slow disk and a snapshot delay reads too, but the events arrive afterwards.
    const isExcused = lead === noMember || isLeader || applied < lastIndex || isReceivingSnapshot;
    if (isExcused || this.#quiet?.position !== position) this.#quiet = { position, checks: 0, hasTimedOut: false };
    const quiet = this.#quiet;
    if (quiet.hasTimedOut) this.reset();
    else if (++quiet.checks === quietChecksMin) {
      this.#member.linearizable({
        ready: () => void (quiet.checks = 0),
        fail: ({ code }) => void Object.assign(quiet, { checks: 0, hasTimedOut: code === "timeout" }),
      });
    }
    return quiet.hasTimedOut;
  }
}
