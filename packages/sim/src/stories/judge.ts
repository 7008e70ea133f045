/** Judges a story as a user would: by the writes that the members acknowledge, and by those that they still hold. */
import type { MemberId } from "@quorate/base";
import { check } from "../invariants/violation.ts";
import { Ledger } from "./ledger.ts";
import { holds, type Past, type StoryMachine } from "./machine.ts";
import type { Site } from "./site.ts";

interface Write {
  readonly key: string;
  /** Earlier writes that its timeline lacked. A timeline with one of them may lack this write in turn. */
  readonly conflictingKeys: readonly string[];
  /** Why a cluster may serve without it. */
  excuse: string | undefined;
  /** Empty directories or older copies have served without it, and no operator had chosen that. */
  isPassedOver: boolean;
}

const namesOf = (machines: readonly StoryMachine[]): string => machines.map(({ name }) => name).join(", ");
const union = <T>(a: readonly T[], b: readonly T[]): T[] => [...new Set([...a, ...b])];

const endOfLog = ({ member }: StoryMachine): number => member?.lastIndex ?? 0;

/** The database of a follower has a write after this time. */
const spreadMs = 20;

const bootstrappedEmpty = "empty directories have bootstrapped a cluster, and met nobody before";

const isLearnerForAll = ({ member: own }: StoryMachine, members: readonly StoryMachine[]): boolean =>
  members.every(
    ({ member }) => member?.stateMachine.membership.list().find(({ id }) => id === own?.id)?.isLearner === true,
  );

const lacksByAccident = ({ kind, leftOut }: Past, key: string): boolean =>
  ["copied", "rolled-back", "outdated", "emptied"].includes(kind) && !leftOut.includes(key);

function leaveOut(machines: readonly StoryMachine[], keys: readonly string[]): void {
  for (const machine of machines) machine.past = { ...machine.past, leftOut: union(machine.past.leftOut, keys) };
}

/** The copy of a member that was replaced since is a lost disk too. */
const kindOf = ({ past, downReason }: StoryMachine): Past["kind"] =>
  downReason === "removed" && past.kind === "copied" ? "emptied" : past.kind;

const areFewLost = (kinds: readonly Past["kind"][]): boolean =>
  kinds.every((kind) => kind === "original" || kind === "copied") ||
  kinds.filter((kind) => kind === "original").length * 2 > kinds.length;

export class Judge {
  /** Whether a cluster has gone on without others that hold data, on purpose or within a documented limit. */
  hasForked = false;
  readonly #site: Site;
  readonly #ledger: Ledger;
  /** The machines of other clusters, each with the ID of its member. */
  readonly #neighbours: Map<StoryMachine, MemberId | undefined> = new Map();
  readonly #writes: Write[] = [];
  #count = 0;
  /** The end of the longest log since a cluster has served. */
  #longest = 0;
  #bootstrapsMax = 0;

  constructor(site: Site) {
    this.#site = site;
    this.#ledger = new Ledger(site);
  }

  /** The acknowledged writes that no step has dropped. */
  get promised(): string[] {
    return this.#writes.filter(({ excuse }) => excuse === undefined).map(({ key }) => key);
  }

  /** A cluster may serve without these writes. The ledger still follows them on the disks that have them. */
  excuse(keys: readonly string[], excuse: string): void {
    for (const write of this.#writes) if (keys.includes(write.key)) write.excuse ??= excuse;
  }

  /** The operator has seen these writes, and agrees to drop them. */
  onAgreed(shownKeys: readonly string[]): void {
    this.excuse(shownKeys, "the operator has kept the other branch");
    this.#ledger.onAgreed(shownKeys);
  }

  /** From now on, this machine must stay the only member of its own cluster, with its data. @throws Violation */
  async onNeighbour(machine: StoryMachine): Promise<void> {
    await this.#site.put(machine, machine.name);
    this.#neighbours.set(machine, machine.member?.id);
    await this.#checkOutsiders();
  }

  async #checkOutsiders(): Promise<void> {
    const site = this.#site;
    for (const [machine, id] of this.#neighbours) {
      const { member, name } = machine;
      const isWhole = member !== undefined && member.id === id && member.stateMachine.membership.list().length === 1;
      const serves = isWhole && holds(member, name) && (await site.put(machine, name));
      check(serves, "neighbour", () => `the cluster of ${name} has not kept its member, its data and its quorum`);
    }
    for (const outsider of site.outsiders.filter(({ isReady }) => isReady)) {
      await site.put(outsider, outsider.name);
      const invaded = site.machines.find(({ member }) => member !== undefined && holds(member, outsider.name));
      check(invaded === undefined, "neighbour", () => `a write to ${outsider.name} has landed on ${invaded?.name}`);
    }
  }

  /** Tells whether empty or older directories have gone on by accident while this machine was away with the data. */
  wasPassedOver({ past }: StoryMachine): boolean {
    return this.#writes.some(
      ({ key, excuse, isPassedOver }) => (excuse === bootstrappedEmpty || isPassedOver) && past.writes.includes(key),
    );
  }

  /** The operator drops the writes that none of these machines has. */
  onForced(survivors: readonly StoryMachine[]): void {
    this.hasForked = true;
    const keys = this.#writes.map(({ key }) => key);
    const dropped = keys.filter((key) => !survivors.some(({ past }) => past.writes.includes(key)));
    this.excuse(dropped, "a forced cluster");
    leaveOut(survivors, dropped);
  }

  /** `quorate init` may bootstrap one cluster, however often it runs at once, and only if no seed peer runs a member. */
  onInit(seedPeers: readonly StoryMachine[]): void {
    if (seedPeers.some(({ isUp }) => isUp)) return;
    this.#bootstrapsMax = this.#site.clusterIds.size + 1;
    this.hasForked ||= this.#site.machines.some(({ past }) => past.writes.length > 0);
    this.excuse(this.promised, bootstrappedEmpty);
  }

  /**
   * Sends a write to each leader, and checks those that acknowledge it.
   *
   * @param spared gets no write.
   * @returns the machines that serve.
   * @throws Violation
   */
  async write(spared?: StoryMachine): Promise<StoryMachine[]> {
    const site = this.#site;
    const isIntended = site.line !== "start" || site.clusterIds.size <= this.#bootstrapsMax;
    check(isIntended, "bootstrap", () => "there is one more cluster than the operator has asked for");
    const clusters: StoryMachine[][] = [];
    for (const leader of site.leaders.filter((one) => one !== spared)) {
      const key = `w${++this.#count}`;
      const { member } = leader;
      if (member === undefined || !(await site.put(leader, key))) continue;
      const cluster = site.clusterOf(leader);
      site.note(`${namesOf(cluster)} acknowledge ${key}`);
      site.listener?.onAcknowledged(key, member, cluster);
      this.#ledger.checkCluster(member, cluster);
      const lacking = this.#writes.filter((write) => !holds(member, write.key));
      for (const write of lacking)
        if (!write.conflictingKeys.some((conflictingKey) => holds(member, conflictingKey)))
          this.#onLoss(write, cluster);
        else if (write.excuse === undefined) this.#noteFork(write.key);
      for (const write of lacking) write.isPassedOver ||= cluster.every(({ past }) => lacksByAccident(past, write.key));
      const conflictingKeys = lacking.map((write) => write.key);
      leaveOut(cluster, conflictingKeys);
      this.#writes.push({ key, conflictingKeys, excuse: undefined, isPassedOver: false });
      for (const other of clusters) {
        const haveMet = cluster.some((a) => other.some((b) => a.isUp && b.isUp && (a.calls(b) || b.calls(a))));
        check(!haveMet, "split", () => `${namesOf(cluster)} and ${namesOf(other)} have met, and both take writes`);
      }
      clusters.push(cluster);
    }
    site.listener?.onWritten([...site.machines, ...site.outsiders]);
    await site.sleep(spreadMs);
    this.#look(clusters);
    this.#ledger.checkCopies();
    await this.#checkOutsiders();
    return clusters.flat();
  }

  #onLoss(write: Write, cluster: readonly StoryMachine[]): void {
    if (write.excuse !== undefined) return;
    write.excuse = this.#excuseFor(write.key, cluster);
    check(write.excuse !== undefined, "loss", () => `${namesOf(cluster)} serve without the write ${write.key}`);
    this.#site.note(`${write.key} may be missing: ${write.excuse}`);
    this.#site.listener?.onExcused(write.key, write.excuse ?? "");
    this.#noteFork(write.key);
  }

  /** A cluster serves without this write. That is a fork if a directory still has it. */
  #noteFork(key: string): void {
    this.hasForked ||= this.#site.machines.some(({ past }) => past.writes.includes(key));
  }

  /** Each answer is an intended loss, or a row of "Lost and older disks" in docs/reference/known-issues.md. */
  #excuseFor(key: string, cluster: readonly StoryMachine[]): string | undefined {
    const { machines, members } = this.#site;
    const kinds = cluster.map(({ past }) => past.kind);
    if (kinds.includes("restored")) return "a restored backup";
    if (!members.some(({ past }) => past.writes.includes(key))) return "each member that had it has lost it";
    const holders = machines.filter(({ past }) => past.writes.includes(key));
    const touches = (holder: StoryMachine): boolean => cluster.some((one) => one.calls(holder) || holder.calls(one));
    if (holders.some((holder) => holder.isUp && touches(holder))) return undefined;
    // With `quorate start`, empty machines join a cluster by themselves.
    const holding = cluster.filter(({ past }) => this.#site.line !== "start" || past.kind !== "emptied");
    if (holding.some(({ past }) => past.heardOf.includes(key))) return undefined;
    // With etcd's flags, a bootstrap waits for each listed member.
    const isListed = ({ url }: StoryMachine): boolean =>
      cluster.every(({ initialCluster }) => [...initialCluster.cluster.values()].flat().includes(url));
    if (kinds.every((kind) => kind === "emptied")) return holders.some(isListed) ? undefined : bootstrappedEmpty;
    if (kinds.includes("rolled-back")) return "a rollback has left no trace";
    if (holding.length === 1) return "the directory of a single member, which nobody calls";
    const isUnknown = (one: StoryMachine): boolean => cluster.every(({ past }) => !past.servedWith.includes(one));
    if (cluster.some(({ successor }) => successor !== undefined && isUnknown(successor)))
      return "nobody has met the successor";
    return this.hasForked && !holders.some((holder) => cluster.includes(holder))
      ? "two timelines have not met"
      : undefined;
  }

  /** Notes what each directory holds, and what it can know. */
  #look(clusters: readonly StoryMachine[][]): void {
    const { machines } = this.#site;
    const keys = this.#writes.map(({ key }) => key);
    for (const machine of machines) {
      const { member, past } = machine;
      const servedWith = union(past.servedWith, clusters.find((cluster) => cluster.includes(machine)) ?? []);
      if (member === undefined) continue;
      const writes = keys.filter((key) => holds(member, key));
      machine.past = { ...past, servedWith, writes, held: union(past.held, writes) };
    }
    for (const machine of machines.filter(({ isOn, past }) => isOn && past.writes.length === 0)) {
      const met = machines.filter((other) => other.isUp && (machine.calls(other) || other.calls(machine)));
      const heardOf = union(
        machine.past.heardOf,
        met.flatMap(({ past }) => past.writes),
      );
      machine.past = { ...machine.past, heardOf };
    }
    this.#longest = clusters.length > 0 ? 0 : Math.max(this.#longest, ...machines.map(endOfLog));
    const isNew = ({ past }: StoryMachine): boolean => past.kind === "restored" || past.kind === "emptied";
    const begun = clusters.filter((cluster) => cluster.every(isNew)).flat();
    for (const machine of begun) machine.outdateCopies();
    // A copy that has not taken part in the new timeline is of no use to it.
    for (const machine of machines.filter(({ past }) => begun.length > 0 && past.kind === "copied"))
      machine.past = { ...machine.past, kind: "outdated" };
    for (const machine of clusters.flat()) {
      machine.past = { ...machine.past, kind: "original", heardOf: [] };
      machine.isReserve = machine.member?.isLearner ?? machine.isReserve;
    }
  }

  /** Tells whether the cluster must serve without help: it has one timeline and all writes, and few disks are lost. */
  get isHarmless(): boolean {
    // A new machine that has never served makes up for no lost disk.
    const joined = this.#site.members.filter(({ past }) => past.kind !== "original" || past.servedWith.length > 0);
    const kinds = joined.map(kindOf);
    // A learner cannot be elected, so only a recovery brings back a write that no voter has.
    const electable = this.#site.members.filter((one) => !isLearnerForAll(one, this.#site.members));
    const isHeld = (key: string): boolean => electable.some(({ past }) => past.writes.includes(key));
    if (!this.promised.every(isHeld)) return false;
    // A copy cannot know that the entries which another member has reported, and no voter has, were never acknowledged.
    const hasLostReported = electable.every((one) => one.isUp && endOfLog(one) < this.#longest);
    if (hasLostReported && kinds.filter((kind) => kind === "copied").length > 1) return false;
    return !this.hasForked && areFewLost(kinds) && areFewLost(kinds.filter((_, at) => joined[at]?.isReserve === false));
  }
}
