/**
 * The state of the connection to the cluster.
 *
 * ```
 *   connecting ◄──loss── connected ──a probe fails──► disconnected          closed: final
 *      │  └────answer──────▲   ▲─────────answer────────┘   ▲
 *      └──────────────────────a probe fails────────────────┘
 * ```
 *
 * Probes are sent only while somebody observes the state, and only if no other call has got an answer.
 */
import { encodeStatusRequest, KvError, MaintenanceMethods } from "@quorate/api";
import type { Timer } from "@quorate/base";
import type { Caller } from "../caller.ts";
import { soon } from "../time.ts";
import { requireLeader } from "../transport.ts";
import { notify } from "./handlers.ts";
import { checkFunction, demand } from "./input.ts";

/**
 * - `connecting`: the client has just started, or has lost its member and looks for another one.
 * - `connected`: a member that has a leader answers.
 * - `disconnected`: no such member has answered for three seconds. The client keeps trying.
 * - `closed`: `close()` was called.
 */
export type ConnectionState = "connecting" | "connected" | "disconnected" | "closed";

/** @param error why the state is `disconnected`. */
export type ConnectionListener = (state: ConnectionState, error: Error | undefined) => unknown;

/** After the first use of `state` or `on`, an idle client asks its member every two seconds. */
export interface Connection {
  readonly state: ConnectionState;
  /** Why the state is `disconnected`. */
  readonly error: Error | undefined;
  /** Calls the listener after each change of the state. */
  on(event: "change", listener: ConnectionListener): void;
  off(event: "change", listener: ConnectionListener): void;
}

const probeEveryMs = 2000;
/** Enough for an election, or for leaving a member that hangs. */
const probeTimeoutMs = 3000;

/** A member checks for a leader before it checks the user, so these refusals show one too. */
const showsLeader = (error: unknown): boolean =>
  error instanceof KvError && (error.code === "permissionDenied" || error.code === "userEmpty");

function checkListener(event: string, listener: ConnectionListener): void {
  demand(event === "change", "the event", '"change"', event);
  checkFunction("the listener", listener, true);
}

export class ConnectionMonitor implements Connection {
  readonly #caller: Caller;
  readonly #closing: AbortSignal;
  readonly #listeners: Set<ConnectionListener> = new Set();
  #state: ConnectionState = "connecting";
  #error: Error | undefined;
  /** The program has read the state, and may do so again at any time. */
  #isPolled = false;
  #isProbing = false;
  #timer: Timer | undefined;
  /** The number of answers at the last tick or probe. */
  #answers = 0;

  constructor(caller: Caller, closing: AbortSignal) {
    this.#caller = caller;
    this.#closing = closing;
    caller.contact.listeners.add((event) => {
      if (event === "served") return this.#set("connected");
      if (event === "lost" && this.#state === "connected") this.#set("connecting");
      // The client first leaves the connection that has failed.
      if (this.#state !== "disconnected") soon(() => this.#probe());
    });
    for (const signal of [closing, caller.closing])
      signal.addEventListener("abort", () => this.#set("closed"), { once: true });
  }

  get state(): ConnectionState {
    this.#isPolled = true;
    this.#adjustTimer();
    return this.#state;
  }

  get error(): Error | undefined {
    return this.#error;
  }

  on(event: "change", listener: ConnectionListener): void {
    checkListener(event, listener);
    this.#listeners.add(listener);
    this.#adjustTimer();
  }

  off(event: "change", listener: ConnectionListener): void {
    checkListener(event, listener);
    this.#listeners.delete(listener);
    this.#adjustTimer();
  }

  #set(state: ConnectionState, error?: Error): void {
    if (this.#state === "closed") return;
    this.#error = error;
    if (this.#state === state) return;
    this.#state = state;
    this.#adjustTimer();
    // A listener may call the client, which is in the middle of a response now.
    for (const listener of this.#listeners) soon(() => notify(listener, state, error));
  }

  #adjustTimer(): void {
    if (this.#state === "closed" || !(this.#isPolled || this.#listeners.size > 0)) {
      this.#timer?.cancel();
      this.#timer = undefined;
    } else if (this.#timer === undefined) {
      this.#answers = this.#caller.contact.answers;
      this.#timer = this.#caller.time.every(probeEveryMs, () => this.#tick());
      if (this.#state !== "connected") this.#probe();
    }
  }

  #tick(): void {
    const { answers } = this.#caller.contact;
    if (answers === this.#answers || this.#state !== "connected") this.#probe();
    this.#answers = answers;
  }

  #probe(): void {
    if (this.#isProbing || this.#timer === undefined) return;
    this.#isProbing = true;
    const { contact } = this.#caller;
    const before = contact.answers;
    const finish = (error?: Error): void => {
      if (showsLeader(error)) contact.onServed();
      if (contact.answers === before) {
        this.#set("disconnected", error);
        contact.report("lost");
      }
      this.#answers = contact.answers;
      this.#isProbing = false;
    };
    const request = {
      metadata: [requireLeader],
      waitsForLeader: true,
      timeoutMs: probeTimeoutMs,
      signal: this.#closing,
    };
    this.#caller.call(MaintenanceMethods.status, encodeStatusRequest({}), "read", request).then(() => finish(), finish);
  }
}
