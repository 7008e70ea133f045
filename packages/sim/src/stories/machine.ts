import { emptyBytes, type MemberId, utf8Encode } from "@quorate/base";
import type { Member } from "@quorate/member";
import type { DiskImage } from "../machine/node-state.ts";
import { SimNode } from "../machine/node.ts";

/** What the story has done to a data directory. The judge uses this, and never the opinion of a member. */
export interface Past {
  /**
   * A member cannot notice that it is `rolled-back`. An `outdated` copy is older than the first start or the restore
   * that began the present timeline. Each directory is `original` again when it has served.
   */
  readonly kind: "original" | "copied" | "outdated" | "emptied" | "restored" | "rolled-back" | "damaged";
  /** The keys of the acknowledged writes that it holds. */
  readonly writes: readonly string[];
  /** The writes that it has held, also in files that were quarantined since. Only a step of the story takes them away. */
  readonly held: readonly string[];
  /** The writes without which it was forced, or has served. */
  readonly leftOut: readonly string[];
  /** The writes of the members that ran while a process on this directory could call them. */
  readonly heardOf: readonly string[];
  /** The machines that have served together with it. */
  readonly servedWith: readonly StoryMachine[];
}

export const newPast = (kind: Past["kind"], writes: readonly string[] = []): Past => ({
  kind,
  writes,
  held: writes,
  leftOut: [],
  heardOf: [],
  servedWith: [],
});

export const copyOf = (past: Past): Past => (past.kind === "original" ? { ...past, kind: "copied" } : past);

/** The bytes by which the ledger finds a write on a disk. */
export const valueFor = (key: string): Uint8Array => utf8Encode(`<the value of ${key}>`);

export function holds(member: Member, key: string): boolean {
  const found = member.stateMachine.store.range({ key: utf8Encode(key), rangeEnd: emptyBytes, revision: 0 });
  return found.kind === "ok" && found.rows.length === 1;
}

/** A machine in a story. */
export class StoryMachine extends SimNode {
  /** While it is on, a supervisor restarts its member. */
  isOn = false;
  /** The operator no longer counts it as a member. */
  isAbandoned = false;
  /** The operator has removed its member, so it must not return by itself. */
  wasRemoved = false;
  /** The member whose removal the operator has asked for, whatever the answer was. */
  askedRemoval: MemberId | undefined;
  /** The machine to which its directory was copied. */
  successor: StoryMachine | undefined;
  /** Its member had no vote when it last served. */
  isReserve = false;
  /** It has no connection to other machines. */
  isCutOff = false;
  /** The advice in its log, and the messages with which its processes have ended, since the operator last acted here. */
  readonly advice: Set<string> = new Set();
  /** When a process last ended by itself. */
  exitedUs = -1;
  past: Past = newPast("original");
  readonly copies: Map<number, { readonly image: DiskImage; readonly past: Past }> = new Map();

  /** The `--name`. A member that has moved keeps it. */
  get memberName(): string {
    return this.overrides.name ?? this.name;
  }

  /** Whether its member is a voter or a spare, and serves clients. */
  get isReady(): boolean {
    const { member } = this;
    return member?.publisher.isPublished === true && member.mayServeClients && member.identity.mayVote;
  }

  /** Sets `--name` and the advertised URL. */
  advertise(name: string, url: string = this.url): void {
    Object.assign(this.overrides, { name, advertisePeerUrls: [url] });
  }

  /** Tells whether its process calls the other machine. One without a log knows only its command line. */
  calls(other: StoryMachine): boolean {
    const urls = this.member?.stateMachine.membership.list().map(({ peerUrls }) => peerUrls) ?? [
      ...this.initialCluster.cluster.values(),
    ];
    return other !== this && !this.isCutOff && !other.isCutOff && other.hasAddress && urls.flat().includes(other.url);
  }

  /** Gives it the line of `quorate start`. */
  setSeedPeers(machines: readonly StoryMachine[]): void {
    this.seedPeers = machines.map(({ url }) => url);
    this.initialCluster = { state: "existing", cluster: new Map() };
  }

  outdateCopies(): void {
    for (const [number, { image, past }] of this.copies) {
      if (past.kind === "original") this.copies.set(number, { image, past: { ...past, kind: "outdated" } });
    }
  }

  turnOn(): void {
    this.isOn = true;
    if (!this.isAlive) this.boot();
  }

  turnOff(): void {
    this.isOn = false;
    this.kill();
  }

  /** Stops the member in order, and keeps it off. */
  async shutDown(): Promise<void> {
    this.isOn = false;
    await this.stop();
    this.kill();
  }
}
