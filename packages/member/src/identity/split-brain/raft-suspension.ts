import type { Clock, Term } from "@quorate/base";
import type { Message } from "@quorate/raft";
import { isFromLeader } from "../handshake/gate.ts";

/**
 * Keeps a member out of Raft until a leader of a later term calls it. `quorate recover --keep` pauses a branch while one of
 * its members raises the revision. The pause ends automatically, so an interrupted command leaves no outage.
 */
export class RaftSuspension {
  readonly #clock: Clock;
  #state: { readonly term: Term; readonly untilMs: number } | undefined;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  begin(term: Term, ms: number): void {
    this.#state = { term, untilMs: this.#clock.nowMs() + ms };
  }

  get isOn(): boolean {
    if (this.#state !== undefined && this.#clock.nowMs() >= this.#state.untilMs) this.#state = undefined;
    return this.#state !== undefined;
  }

  /** Tells whether Raft may get a message that has passed the gate. A leader of a later term ends the pause. */
  lets(message: Message): boolean {
    if (this.#state !== undefined && isFromLeader(message) && message.term > this.#state.term) this.#state = undefined;
    return !this.isOn;
  }
}
