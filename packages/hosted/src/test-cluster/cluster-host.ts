/** Runs the members of a test cluster in this thread, and causes their faults. Members are named by their index. */
import { randomBytes } from "node:crypto";
import { setTimeout as sleep } from "node:timers/promises";
import { hexId, type LeaseId, noMember } from "@quorate/base";
import { InputError } from "@quorate/client";
import type { Member } from "@quorate/member";
import { temporaryPolicy } from "@quorate/platform";
import type { ClusterPlan } from "./cluster-plan.ts";
import { type ClusterSetUp, HostedMember } from "./hosted-member.ts";
import { Quorum } from "./quorum.ts";
import { LockedOutError, StoreAdmin, throwForLogin } from "./store-admin.ts";

export interface StartedCluster {
  readonly members: readonly { readonly name: string; readonly endpoint: string }[];
  readonly ca: string | undefined;
  readonly clusterId: bigint;
}

const pollMs = 2;
const waitMsMax = 30_000;
/** The members notice within this time that one from outside has stopped. */
const guestEndMs = 2000;

export class ClusterHost {
  readonly #members: HostedMember[] = [];
  readonly #quorum: Quorum = new Quorum(this.#members);
  #plan: ClusterPlan = { members: 0, seed: [], hasTls: false, root: undefined };
  #ca: string | undefined;
  #admin: StoreAdmin | undefined;
  #answersToLose = 0;
  #last: Promise<unknown> = Promise.resolve();

  async start(plan: ClusterPlan): Promise<StartedCluster> {
    this.#plan = plan;
    const tls = plan.hasTls ? await temporaryPolicy(["127.0.0.1", "localhost"]) : undefined;
    this.#ca = tls?.cert;
    const members = this.#members;
    const setUp: ClusterSetUp = {
      members,
      token: randomBytes(8).toString("hex"),
      tls: tls?.policy,
      onWrite: (member, call) => {
        if (this.#answersToLose > 0 && member.disconnect(call)) this.#answersToLose -= 1;
      },
    };
    for (let at = 1; at <= plan.members; at++) members.push(new HostedMember(`m${at}`, setUp));
    await Promise.all(members.map((member) => member.listen()));
    await Promise.all(members.map((member) => member.start()));
    const clusterId = await this.#administer(async (admin, leader) => {
      await admin.fill(plan.seed);
      return leader.clusterId;
    });
    return { members: members.map(({ name, endpoint }) => ({ name, endpoint })), ca: this.#ca, clusterId };
  }

  /** Runs one step at a time, in the order of the calls. */
  #inOrder<T>(step: () => Promise<T>): Promise<T> {
    const result = this.#last.then(step);
    this.#last = result.catch(() => undefined);
    return result;
  }

  /** Runs a step, and waits until the cluster serves again, if it can. */
  #change(step: () => Promise<void> | void): Promise<void> {
    return this.#inOrder(async () => {
      await step();
      await this.#settle();
    });
  }

  #at(index: number): HostedMember {
    return this.#members[index] as HostedMember;
  }

  async #until(what: string, isDone: () => boolean): Promise<void> {
    for (const endMs = performance.now() + waitMsMax; !isDone(); await sleep(pollMs)) {
      if (performance.now() < endMs) continue;
      const problems = this.#members
        .filter(({ problem }) => problem !== "")
        .map(({ name, problem }) => `; ${name}: ${problem}`);
      throw new Error(`the test cluster has waited ${waitMsMax / 1000} s for ${what}${problems.join("")}`);
    }
  }

  /** Returns the leader that all members of the majority follow. */
  #agreedLeader(): HostedMember | undefined {
    const majority = this.#quorum.majority();
    const leader = majority.find(({ core }) => core?.isLeader === true && core.appliedTerm === core.term);
    const follows = ({ isServing, core }: HostedMember): boolean => isServing && core?.lead === leader?.core?.id;
    return majority.every(follows) ? leader : undefined;
  }

  async #settle(): Promise<void> {
    const followsGuest = (member: HostedMember): boolean => member.isServing && member.followsGuest;
    // Without a majority, there is nothing to wait for.
    await this.#until(
      "a leader",
      () => this.#quorum.majority().every(followsGuest) || this.#agreedLeader() !== undefined,
    );
  }

  async #leader(): Promise<HostedMember> {
    await this.#settle();
    const leader = this.#agreedLeader();
    if (leader !== undefined) return leader;
    if (this.#quorum.majority().length > 0)
      throw new InputError("a member that has joined the test cluster is its leader");
    throw new InputError(
      "the cluster has no leader, because no majority runs together; call restart(), resume() or heal() first",
    );
  }

  /** Runs a step at the leader, and waits until the majority has applied it. */
  async #administer<T>(step: (admin: StoreAdmin, leader: Member) => Promise<T>): Promise<T> {
    const leader = await this.#leader();
    if (this.#admin?.endpoint !== leader.directEndpoint) {
      this.#admin?.close().catch(() => undefined);
      this.#admin = new StoreAdmin(leader.directEndpoint, this.#ca, this.#plan.root);
    }
    const result = await step(this.#admin, leader.core as Member).catch(throwForLogin);
    const applied = leader.core?.applied ?? 0;
    await this.#until("the followers", () =>
      this.#quorum.majority().every(({ core }) => (core?.applied ?? 0) >= applied),
    );
    return result;
  }

  leader(): Promise<number> {
    return this.#inOrder(async () => this.#members.indexOf(await this.#leader()));
  }

  /** Returns the killed member. */
  killLeader(): Promise<number> {
    return this.#inOrder(async () => {
      const leader = await this.#leader();
      if (this.#quorum.majority(leader).length === 0) {
        throw new InputError(
          "no new leader could be elected, because no majority would be left; start with { members: 3 }, restart the others, or call kill() of the member",
        );
      }
      await leader.kill();
      await this.#settle();
      return this.#members.indexOf(leader);
    });
  }

  kill(index: number): Promise<void> {
    return this.#change(() => this.#at(index).kill());
  }

  restart(index: number): Promise<void> {
    return this.#change(async () => {
      await this.#at(index).kill();
      await this.#start(this.#at(index));
    });
  }

  async #start(member: HostedMember): Promise<void> {
    if (member.mustRejoin) {
      if (this.#quorum.majority()[0]?.partitionId !== member.partitionId) {
        throw new InputError(
          `${member.name} has lost its data, so it needs a majority of other members to rejoin; restart them first, or call reset()`,
        );
      }
      await this.#settle();
    }
    await member.start();
  }

  #wipe(members: readonly HostedMember[]): void {
    for (const member of members) member.wipe();
    // Nobody remembers the old cluster.
    if (!this.#members.every(({ mustRejoin }) => mustRejoin)) return;
    for (const member of this.#members) member.mustRejoin = false;
    this.#quorum.forget();
  }

  wipe(index: number): Promise<void> {
    return this.#change(async () => {
      const member = this.#at(index);
      const wasUp = member.isUp;
      const isRemembered = this.#members.some((other) => other !== member && !other.mustRejoin);
      if (wasUp && isRemembered && this.#quorum.majority(member)[0]?.partitionId !== member.partitionId) {
        throw new InputError(
          `${member.name} could not rejoin, because it would reach no majority of other members; to erase its data anyway, call kill() first`,
        );
      }
      await member.kill();
      this.#wipe([member]);
      if (wasUp) await this.#start(member);
    });
  }

  pause(index: number, isPaused: boolean): Promise<void> {
    return this.#change(() => {
      const member = this.#at(index);
      if (isPaused && !member.isUp) throw new InputError(`${member.name} does not run, so it cannot be paused`);
      member.pause(isPaused);
    });
  }

  #connect(sides: readonly (readonly number[])[]): void {
    for (const [index, member] of this.#members.entries())
      member.partitionId = sides.findIndex((side) => side.includes(index)) + 1;
    this.#members[0]?.updateNetwork();
  }

  /** Without sides, heals. */
  partition(sides: readonly (readonly number[])[]): Promise<void> {
    return this.#change(async () => {
      this.#connect(sides);
      const knowsState = (member: HostedMember): boolean =>
        member.isPaused || (member.core?.lead ?? noMember) === noMember || this.#quorum.majority().includes(member);
      await this.#until("the members without a majority to lose their leader", () => this.#members.every(knowsState));
    });
  }

  expire(id: LeaseId): Promise<void> {
    return this.#inOrder(async () => {
      if (!(await this.#administer((admin) => admin.revoke(id))))
        throw new InputError(`lease ${hexId(id)} does not exist`);
    });
  }

  compact(): Promise<number> {
    return this.#inOrder(() => this.#administer((admin) => admin.compact()));
  }

  /** Ends the thread from within, which lets it write its code cache. */
  exit(): void {
    process.exit();
  }

  loseAnswer(): void {
    this.#answersToLose += 1;
  }

  async #startEmpty(): Promise<void> {
    const guests = (): string[] => this.#members.flatMap((member) => member.connectedGuests());
    const endMs = performance.now() + guestEndMs;
    await this.#until("its guests", () => guests().length === 0 || performance.now() > endMs);
    const [guest] = guests();
    if (guest !== undefined) throw new InputError(`${guest} has joined the test cluster; stop it before reset()`);
    await Promise.all(this.#members.map((member) => member.kill()));
    this.#wipe(this.#members);
    await Promise.all(this.#members.map((member) => member.start()));
  }

  reset(): Promise<void> {
    return this.#inOrder(async () => {
      this.#answersToLose = 0;
      const members = this.#members;
      this.#connect([]);
      for (const member of members) member.pause(false);
      if (members.filter(({ mustRejoin }) => mustRejoin).length * 2 >= members.length) await this.#startEmpty();
      await Promise.all(members.filter(({ isUp, mustRejoin }) => !isUp && !mustRejoin).map((member) => member.start()));
      let isChanged = false;
      await this.#until("a leader", () => {
        isChanged = this.#quorum.hasOtherMembers();
        return isChanged || this.#agreedLeader() !== undefined;
      });
      if (isChanged) await this.#startEmpty();
      for (const member of members) if (!member.isUp) await this.#start(member);
      try {
        await this.#administer((admin, leader) => admin.clear(leader));
      } catch (error) {
        if (!(error instanceof LockedOutError)) throw error;
        await this.#startEmpty();
      }
      await this.#administer((admin) => admin.fill(this.#plan.seed));
    });
  }
}
