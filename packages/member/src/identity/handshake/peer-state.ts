import type { LogIndex, MemberId, Term } from "@quorate/base";
import { supersedes } from "@quorate/datadir";
import type { Handshake } from "../../peer-rpc/handshake.ts";
import type { Conflict } from "./conflict.ts";

/** Number of earlier processes that are remembered. */
const processesKept = 16;

/** What this process knows about another member. */
export class PeerState {
  readonly id: MemberId;
  /** The newest handshake of its current process. */
  handshake: Handshake | undefined;
  conflict: Conflict | undefined;
  /** Whether the peer runs etcd, which has no handshakes. */
  runsEtcd = false;
  /** Why its process is refused, if it runs a release that is too old. */
  outdated: string | undefined;
  /** Its last start was refused, because its data directory is empty. */
  hasStartedEmpty = false;
  /** Whether its disk is known durably, so that its messages may count. */
  isStored = false;
  /** Whether the last exchange of handshakes has succeeded. */
  isReachable = false;
  /** Whether the peer has reported, or a request to it has ended, since this member's start. */
  wasTried = false;
  /** Whether it has sent a handshake that it wrote after this member's start. */
  hasReported = false;
  /** The serial of this member's newest handshake that the peer has answered, or 0. `handshake` is not older. */
  requestSerial = 0;
  /** Whether a request is running at the URLs in its handshake, which differ from the stored ones. */
  isAskedAtNewUrls = false;
  /** The last term in which the gate has accepted the peer as the leader. */
  followedTerm: Term = 0;
  /** See `ViewOfReceiver`. */
  acknowledged: LogIndex = 0;
  /** Whether a message has arrived since the last tick. The tick sets `heardMs`, so that no message reads the clock. */
  wasHeard = false;
  heardMs = 0;
  /** Since when its port has refused each request for a handshake. */
  closedSinceMs: number | undefined;
  answeredMs: number = Number.NEGATIVE_INFINITY;
  askedMs: number = Number.NEGATIVE_INFINITY;
  asking: "no" | "yes" | "again" = "no";
  /** How often its handshake was wanted since the last tick, while no request was running. */
  wants = 0;
  /** When this member first met each process of the peer, oldest first. */
  readonly startsMs: number[] = [];
  readonly #earlierRunIds: string[] = [];

  constructor(id: MemberId) {
    this.id = id;
  }

  get runId(): string {
    return this.handshake?.runId ?? "";
  }

  /** Tells whether Raft must not count the peer now. */
  get isFenced(): boolean {
    return this.hasStartedEmpty || this.conflict !== undefined || this.handshake?.fence !== undefined;
  }

  /**
   * Tells whether a handshake is from its current or a later process. Handshakes can overtake each other.
   *
   * @param askedMs when this member requested the handshake. Undefined if the other member has sent it unasked.
   */
  isCurrent({ runId }: Handshake, askedMs: number | undefined): boolean {
    if (runId === this.runId) return true;
    if (askedMs === undefined) return !this.#earlierRunIds.includes(runId);
    return this.handshake === undefined || askedMs >= (this.startsMs.at(-1) ?? 0);
  }

  /** Tells whether a handshake is from a machine that the peer has left, while the peer runs on its new one. */
  isFormerMachine({ disk, peerUrls }: Handshake): boolean {
    return (
      this.isReachable && supersedes(this.handshake?.disk, disk) && peerUrls.join() !== this.handshake?.peerUrls.join()
    );
  }

  /** Forgets the current process. @param nowMs set if a new one with a handshake follows. */
  endProcess(nowMs?: number): void {
    if (this.handshake !== undefined && this.#earlierRunIds.push(this.runId) > processesKept)
      this.#earlierRunIds.shift();
    if (nowMs !== undefined && this.startsMs.push(nowMs) > processesKept) this.startsMs.shift();
    this.handshake = undefined;
    this.conflict = undefined;
    this.isStored = false;
    this.followedTerm = 0;
  }
}

/** Returns the members whose port has refused the last request for a handshake. */
export const closedAmong = (peers: readonly PeerState[]): MemberId[] =>
  peers.flatMap(({ id, closedSinceMs }) => (closedSinceMs === undefined ? [] : id));
