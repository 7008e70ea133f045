import { KvError, KVMethods } from "@quorate/api";
import { type Call, type Logger, noMember } from "@quorate/base";
import { isEtcdGoClient, type Method } from "@quorate/calls";
import type { Member } from "@quorate/member";
import { pollsWithoutLeaderMax, type OpenStreams } from "./open-streams.ts";
import {
  followsRedirects,
  holdMs,
  isEstablished,
  isMovableStream,
  isRedirectedAtOnce,
  needsQuorum,
  type OutageTimes,
  RedirectError,
} from "./redirect-rules.ts";

const logTexts = {
  leaderless: "sending clients to the other members, because this member has no leader",
  "catching-up": "sending clients to the other members until this member has caught up",
  connected: "serving clients again",
} as const;

/** Redirects the calls of etcd's Go client to the other members while this one is isolated. Their connections stay open. */
export class Redirects {
  readonly #member: Member;
  readonly #streams: Pick<OpenStreams, "endSome" | "onClose">;
  readonly #logger: Logger;
  readonly #error: RedirectError = new RedirectError();
  /** For each call in `hold`, the function that ends its wait. */
  readonly #held: Set<() => void> = new Set();
  #logged: Member["isolation"]["state"] = "connected";
  #nextSweepMs = 0;

  constructor(member: Member, streams: Pick<OpenStreams, "endSome" | "onClose">, logger: Logger) {
    this.#member = member;
    this.#streams = streams;
    this.#logger = logger;
    member.isolation.listener = () => this.#onTick();
  }

  /** Returns the error that redirects a call, or undefined if it stays here. Nothing of the call may have been proposed. */
  errorFor(call: Call): RedirectError | undefined {
    if (this.#member.isolation.state === "connected") return undefined;
    if (followsRedirects(call) && isRedirectedAtOnce(call)) return this.#error;
    return followsRedirects(call) || this.#isReturningStream(call) ? this.#errorIfEstablished(call) : undefined;
  }

  /**
   * Tells whether a call may be a keep-alive stream that was moved, and has come back. The refusal "no leader" ends the
   * sessions that require a leader, so it must not come earlier than for a stream that has stayed.
   */
  #isReturningStream(call: Call): boolean {
    const { clock, isolation, lead, options } = this.#member;
    const isEarly = clock.nowMs() - isolation.ledMs < pollsWithoutLeaderMax * options.electionMs;
    return lead === noMember && isEarly && isMovableStream(call);
  }

  #errorIfEstablished({ peer: { openedMs } }: Call): RedirectError | undefined {
    return openedMs !== undefined && isEstablished(openedMs, this.#outage) ? this.#error : undefined;
  }

  get #outage(): OutageTimes {
    const { isolation, clock, lead, requestTimeoutMs } = this.#member;
    const nowMs = clock.nowMs();
    return { nowMs, ledMs: lead === noMember ? isolation.ledMs : nowMs, requestTimeoutMs };
  }

  /** Tells whether a new call must pass `hold` first. */
  concerns(call: Call, method: Method): boolean {
    return this.errorFor(call) !== undefined && needsQuorum(call, method, this.#member.options.txnOpsMax);
  }

  /**
   * Resolves as soon as the isolation ends. Rejects with the redirect after `holdMs`, or when the server stops. The client
   * would not retry a write whose connection closes.
   */
  async hold(call: Call): Promise<void> {
    const { promise: released, resolve: release } = Promise.withResolvers<void>();
    const timer = this.#member.clock.startTimer(holdMs(call, this.#outage), release);
    const onOver = this.#streams.onClose(release);
    this.#held.add(release);
    await released;
    this.#held.delete(release);
    timer.cancel();
    onOver();
    const error = this.errorFor(call);
    if (error !== undefined) throw error;
  }

  /** Waits for a linearizable read, for a call that has proposed nothing yet. */
  whenLinearizable(call: Call): Promise<void> {
    return this.#member.whenLinearizable().catch((error: unknown) => this.retryRead(call, error));
  }

  /**
   * Handles the failure of a linearizable read. An isolation fails the waiting reads with "no leader", so that their
   * clients try another member. But Go's client does not retry a login or a transaction after that error. So its call is
   * redirected if it can be, and otherwise waits on, as with etcd.
   */
  async retryRead(call: Call, error: unknown): Promise<void> {
    if (!(error instanceof KvError && error.code === "noLeader" && isEtcdGoClient(call))) throw error;
    const redirect = call.path === KVMethods.rangeStream ? undefined : this.errorFor(call);
    if (redirect !== undefined) throw redirect;
    await this.#member.whenLinearizable();
  }

  #onTick(): void {
    const { clock, isolation, options, scheduler } = this.#member;
    const { state } = isolation;
    if (state !== this.#logged) {
      const fields = state === "connected" ? {} : { "go-clients-log": this.#error.message };
      this.#logger.log(state === "leaderless" ? "warn" : "info", logTexts[state], fields);
      this.#logged = state;
    }
    if (state === "connected") scheduler.clients.each([...this.#held], (release) => release());
    // New connections become established over time.
    if (state !== "leaderless" || clock.nowMs() < this.#nextSweepMs) return;
    this.#nextSweepMs = clock.nowMs() + options.electionMs;
    this.#streams.endSome((stream) => (isMovableStream(stream) ? this.#errorIfEstablished(stream) : undefined));
  }
}
