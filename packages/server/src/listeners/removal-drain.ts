import { ClusterMethods } from "@quorate/api";
import { type Logger, sleepOn, TaskGroup } from "@quorate/base";
import { drainLimitMs, type Member } from "@quorate/member";
import type { OpenStreams } from "../calls/open-streams.ts";
import type { ClientListeners } from "./client-listeners.ts";

const pollMs = 5;
/**
 * How long the clients are kept away after the drain, for the commit of the removal. Go's client reconnects after about
 * 1, 2.6 and 5 s. So if the removal fails, a client with one endpoint is back before its usual deadline.
 */
const commitMs = 2000;
/** A notice that follows the last one within this time is ignored. A tool may retry a removal that the leader refuses. */
const retryWindowMs = 60_000;

interface DrainParts {
  readonly listeners: Pick<ClientListeners, "grpc" | "pause" | "resume">;
  readonly streams: Pick<OpenStreams, "sendAway">;
  readonly logger: Logger;
}

/**
 * Connection draining before the removal of this member (ADR 21). The member that removes it may die, so no second message
 * is needed to serve again.
 */
export class RemovalDrain {
  readonly #member: Member;
  readonly #parts: DrainParts;
  readonly #tasks: TaskGroup;
  #isAway = false;
  #drained: Promise<void> = Promise.resolve();
  #noticeMs = Number.NEGATIVE_INFINITY;

  constructor(member: Member, parts: DrainParts) {
    this.#member = member;
    this.#parts = parts;
    this.#tasks = new TaskGroup(member.clock);
  }

  /** Why this member serves no clients. Undefined if no removal keeps it from that. */
  get refusal(): string | undefined {
    return this.#isAway ? "this member is being removed" : undefined;
  }

  /** Drains the clients. Resolves when their calls have ended, or after `drainLimitMs`. */
  begin(): Promise<void> {
    const { clock } = this.#member;
    const isRetry = clock.nowMs() - this.#noticeMs < retryWindowMs;
    this.#noticeMs = clock.nowMs();
    if (this.#tasks.isStopped || isRetry) return this.#drained;
    this.#isAway = true;
    this.#drained = this.#drain().then(() => void this.#tasks.after(commitMs, () => this.#serveAgain()));
    return this.#drained;
  }

  async #drain(): Promise<void> {
    const { clock, options } = this.#member;
    const { listeners, logger, streams } = this.#parts;
    logger.log("info", "sending clients to the other members, because this member is being removed");
    listeners.pause();
    for (const endMs = clock.nowMs() + drainLimitMs(options); clock.nowMs() < endMs; await sleepOn(clock, pollMs)) {
      // A client can open streams until it has read the GOAWAY. The watches that stay end with the removal itself.
      await streams.sendAway("This member is being removed. Use another member.");
      // The call that removes this member may be one of its own. The proposals include those of the JSON gateway.
      const haveLeft = listeners.grpc.haveClientsLeft(ClusterMethods.memberRemove);
      if (haveLeft && this.#member.counters().proposalsPending === 0) return;
    }
  }

  #serveAgain(): void {
    this.#isAway = false;
    this.#parts.logger.log("warn", "serving clients again, because the removal of this member has not arrived");
    this.#parts.listeners.resume();
  }

  /** Call this when the listeners close. */
  stop(): void {
    this.#tasks.stop();
  }
}
