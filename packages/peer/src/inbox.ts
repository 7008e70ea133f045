import { hexId, errorText, LogThrottle } from "@quorate/base";
import { type Message, MessageType } from "@quorate/raft";
import { inBackground, rethrowBug } from "./bugs.ts";
import type { PeerContext } from "./context.ts";
import type { PeerHost } from "./host.ts";
import { termFault } from "./serving/term-check.ts";

/** Warnings about one peer are logged at most this often. */
const logEveryMs = 1_000;

/** The part of a peer's context that its inbox needs. */
export type InboxContext = Pick<PeerContext, "host" | "peerId" | "logger" | "clock" | "raises"> & {
  readonly limits: Pick<PeerContext["limits"], "receiveMax">;
};

/**
 * Passes the messages from the streams of one peer to the member. If Raft cannot process them at once, they are
 * counted, and dropped above a limit. Proposals are counted separately, so that proposals that wait for a leader do not
 * block other messages.
 */
export class Inbox {
  readonly #peer: InboxContext;
  readonly #waiting: { proposals: number; others: number } = { proposals: 0, others: 0 };
  readonly #logThrottle: LogThrottle;

  constructor(peer: InboxContext) {
    this.#peer = peer;
    this.#logThrottle = new LogThrottle(() => peer.clock.nowMs(), logEveryMs);
  }

  deliver(message: Message, runId?: string): void {
    const { host, limits } = this.#peer;
    const refusal = refusalToStep(host, message, this.#peer);
    if (refusal !== undefined) {
      this.#warn("failed to process Raft message", message, refusal);
      return;
    }
    const counted = message.type === MessageType.prop ? "proposals" : "others";
    if (this.#waiting[counted] >= limits.receiveMax) {
      this.#warn("dropped internal Raft message since receiving buffer is full (overloaded network)", message);
      return;
    }
    try {
      const taken = host.step(message, "streamed", runId);
      if (taken !== undefined) this.#await(taken, message, counted);
    } catch (cause) {
      rethrowBug(cause);
      this.#warn("failed to process Raft message", message, errorText(cause));
    }
  }

  #await(taken: Promise<void>, message: Message, counted: "proposals" | "others"): void {
    this.#waiting[counted]++;
    const settled = taken.then(
      () => {
        this.#waiting[counted]--;
      },
      (cause: unknown) => {
        this.#waiting[counted]--;
        rethrowBug(cause);
        this.#warn("failed to process Raft message", message, errorText(cause));
      },
    );
    inBackground(settled);
  }

  #warn(text: string, message: Message, error?: string): void {
    if (!this.#logThrottle.passes("")) return;
    const { host, logger } = this.#peer;
    logger.log("warn", text, {
      "message-type": message.type,
      "local-member-id": hexId(host.memberId),
      from: hexId(message.from),
      ...(error === undefined ? {} : { error }),
    });
  }
}

/**
 * Returns why a message must not reach Raft: its sender was removed, it is for another member, or its term is impossible.
 *
 * @param known the peer on whose stream it arrived. It was not removed. Undefined for a posted message.
 */
export function refusalToStep(
  host: PeerHost,
  message: Message,
  known?: Pick<PeerContext, "peerId" | "raises">,
): string | undefined {
  if (message.from !== known?.peerId && host.isRemoved(message.from))
    return "cannot process message from removed member";
  if (message.to !== host.memberId) return "cannot process message to mismatch member";
  return termFault(host.term, message, known?.raises);
}
