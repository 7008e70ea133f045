import { type Call, type Logger, noMember, sleepOn } from "@quorate/base";
import type { Method } from "@quorate/calls";
import type { Member } from "@quorate/member";
import type { OpenStreams } from "./open-streams.ts";
import { followsRedirects, isEstablished, needsQuorum, RedirectError, shouldMove } from "./redirect-rules.ts";

const logTexts = {
  leaderless: "sending clients to the other members, because this member has no leader",
  "catching-up": "sending clients to the other members until this member has caught up",
  connected: "serving clients again",
} as const;

/** Sends the calls of etcd's Go client on to the other members while this one is isolated. Their connections stay open. */
export class Redirects {
  readonly #member: Member;
  readonly #streams: Pick<OpenStreams, "endSome">;
  readonly #logger: Logger;
  readonly #error: RedirectError = new RedirectError();
  #logged: Member["isolation"]["state"] = "connected";
  #nextSweepMs = 0;

  constructor(member: Member, streams: Pick<OpenStreams, "endSome">, logger: Logger) {
    this.#member = member;
    this.#streams = streams;
    this.#logger = logger;
    member.isolation.listener = () => this.#onTick();
  }

  /** Returns the error that sends a call on, or undefined if it stays here. Nothing of the call may have been proposed. */
  errorFor(call: Call): RedirectError | undefined {
    if (this.#member.isolation.state === "connected" || !followsRedirects(call)) return undefined;
    return this.#errorIfEstablished(call);
  }

  #errorIfEstablished({ peer: { openedMs } }: Call): RedirectError | undefined {
    const { isolation, clock, lead, requestTimeoutMs } = this.#member;
    if (openedMs === undefined) return undefined;
    const nowMs = clock.nowMs();
    const ledMs = lead === noMember ? isolation.ledMs : nowMs;
    return isEstablished(openedMs, { nowMs, ledMs, requestTimeoutMs }) ? this.#error : undefined;
  }

  /** Tells whether a new call must pass `hold` first. */
  concerns(call: Call, method: Method): boolean {
    return this.errorFor(call) !== undefined && needsQuorum(call, method, this.#member.options.txnOpsMax);
  }

  /**
   * Rejects after a heartbeat interval, unless the isolation has ended by then. Without this pause, a client that finds no
   * other member would use up its 100 attempts within two seconds.
   */
  async hold(call: Call): Promise<void> {
    await sleepOn(this.#member.clock, this.#member.options.heartbeatMs);
    const error = this.errorFor(call);
    if (error !== undefined) throw error;
  }

  #onTick(): void {
    const { clock, isolation, options } = this.#member;
    const { state } = isolation;
    if (state !== this.#logged) {
      const fields = state === "connected" ? {} : { "go-clients-log": this.#error.message };
      this.#logger.log(state === "leaderless" ? "warn" : "info", logTexts[state], fields);
      this.#logged = state;
    }
    // New connections become established over time.
    if (state === "connected" || clock.nowMs() < this.#nextSweepMs) return;
    this.#nextSweepMs = clock.nowMs() + options.electionMs;
    const hasLeader = state !== "leaderless";
    this.#streams.endSome((stream) => (shouldMove(stream, hasLeader) ? this.#errorIfEstablished(stream) : undefined));
  }
}
