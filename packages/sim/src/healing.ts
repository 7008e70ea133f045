import type { HistoryRecorder } from "@quorate/history";
import type { Member } from "@quorate/member";
import { hexId } from "@quorate/base";
import { RequestKind, anonymous } from "@quorate/state";
import { EventKind } from "./time/scheduler.ts";
import { describeConfState } from "./invariants/membership-agreement.ts";
import { withOperationNumber } from "./clients/operation-number.ts";
import type { SimNode } from "./machine/node.ts";
import { proposalOf } from "./clients/requests.ts";
import { type CheckId, Violation } from "./invariants/violation.ts";
import type { World } from "./world.ts";

const checkIntervalUs = 50_000;
const writesMax = 2000;
/** Opening the data of a member takes less time than this. */
const bootMaxUs = 1_000_000;
const catalogueRounds = 3;
const roundsWithoutPreVote = 65;
const slackUs = 2_000_000;
/** All members must have applied the same entries within this time. */
const convergeUs = 30_000_000;

/**
 * The second phase of a run: no new faults, and the cluster must recover.
 *
 * ```
 *   all processes run ─▶ a write succeeds (G7) ─▶ all applied the same ─▶ equal hashes (G3), equal members (G9)
 * ```
 *
 * The write must succeed within three election timeouts and 2 s. This time starts when the last fault has ended, no
 * process is paused, and supervisors have restarted all processes.
 *
 * Without pre-votes the limit is 65 election timeouts. Each candidate then starts a new term, and all members draw a
 * new random timeout. In the worst case only four of seven voters are left, all four must agree, and only one has a log
 * that the others accept. It must draw the shortest timeout, and get its votes before another timeout ends. It wins
 * about a fifth of the rounds, and a round takes 1.2 election timeouts. With 65 election timeouts, one of 100,000
 * correct runs fails; with 20, one of 40.
 */
export class Healing {
  done = false;
  readonly #world: World;
  readonly #recorder: HistoryRecorder;
  readonly #unfinished: () => readonly string[];
  #startedUs = 0;
  #faultsEndedUs = 0;
  #wroteUs = 0;
  #writes = 0;

  /** @param unfinished returns what has not ended yet: operators, watches and leases. */
  constructor(world: World, recorder: HistoryRecorder, unfinished: () => readonly string[]) {
    this.#world = world;
    this.#recorder = recorder;
    this.#unfinished = unfinished;
  }

  start(): void {
    const { scheduler, nodes } = this.#world;
    // Paused processes and slow disks first have to resume.
    this.#startedUs = scheduler.nowUs;
    for (const { process, disk } of nodes) {
      this.#startedUs = Math.max(this.#startedUs, process?.resumeUs ?? 0, disk.syncsResumeUs);
    }
    scheduler.at(this.#startedUs, EventKind.script, undefined, () => this.#later(() => this.#awaitRestarts()));
  }

  /** Waits until supervisors have restarted the processes, for at most the time that this can take. */
  #awaitRestarts(): void {
    const { scheduler, plan, nodes } = this.#world;
    const isDown = nodes.some((node) => this.#world.mayRestart(node) || (node.isAlive && !node.isUp));
    if (isDown && scheduler.nowUs - this.#startedUs < 2 * plan.restartUs + bootMaxUs) {
      this.#later(() => this.#awaitRestarts());
      return;
    }
    this.#faultsEndedUs = scheduler.nowUs;
    this.#write();
  }

  #later(action: () => void): void {
    this.#world.scheduler.after(checkIntervalUs, EventKind.script, undefined, () => this.#world.guard(action));
  }

  /** Returns the nodes that are members according to the member that has applied most. */
  #currentMembers(): SimNode[] {
    const { nodes } = this.#world;
    let mostAdvanced: Member | undefined;
    for (const { member } of nodes)
      if (member !== undefined && member.applied >= (mostAdvanced?.applied ?? 0)) mostAdvanced = member;
    return nodes.filter(
      ({ member }) => member !== undefined && mostAdvanced?.stateMachine.membership.get(member.id) !== undefined,
    );
  }

  #write(): void {
    const { scheduler, plan } = this.#world;
    if (this.#wroteUs > 0) {
      this.#converge();
      return;
    }
    const rounds = plan.preVote ? catalogueRounds : roundsWithoutPreVote;
    const limitUs = rounds * plan.electionMs * 1000 + slackUs;
    if (scheduler.nowUs - this.#faultsEndedUs > limitUs) {
      throw new Violation("G7", `no write has succeeded ${limitUs / 1_000_000} s after the last fault`);
    }
    for (const { member } of this.#world.nodes) if (member !== undefined) this.#put(member);
    this.#later(() => this.#write());
  }

  #put(member: Member): void {
    this.#writes += 1;
    const { scheduler } = this.#world;
    const request = { kind: "put", key: "healed", value: `h${this.#writes}` } as const;
    const proposal = proposalOf(request);
    if (proposal === undefined || this.#writes > writesMax) return;
    const id = this.#recorder.invoke(`healer ${this.#writes}`, scheduler.nowUs, request);
    member.propose(
      RequestKind.put,
      withOperationNumber(proposal.body, id),
      {
        settle: (outcome) => {
          if (outcome.kind === "put") {
            const { revision } = outcome;
            this.#recorder.finish(id, scheduler.nowUs, { status: "ok", revision, response: { kind: "put" } });
          }
          if (outcome.kind === "put" && this.#wroteUs === 0) this.#wroteUs = this.#world.scheduler.nowUs;
        },
        fail: () => undefined,
      },
      anonymous,
    );
  }

  #converge(): void {
    const { scheduler } = this.#world;
    const nodes = this.#currentMembers();
    const leader = this.#world.leader()?.member;
    const members = leader?.stateMachine.membership.list() ?? [];
    const missing = members.filter(({ id }) => !nodes.some(({ member }) => member?.id === id));
    const behind = nodes.filter(({ member }) => member?.applied !== leader?.applied || member?.lead === 0n);
    if (leader !== undefined && missing.length === 0 && behind.length === 0 && this.#unfinished().length === 0) {
      this.#compare(nodes.map(({ member }) => member as Member));
      this.done = true;
      return;
    }
    if (scheduler.nowUs - this.#wroteUs > convergeUs) {
      throw new Violation(
        "G7",
        `the members have not come together after ${convergeUs / 1_000_000} s: ` +
          `missing ${missing.map(({ id, peerUrls }) => `${hexId(id)} ${peerUrls.join()}`).join("; ")}; behind ${behind.map(({ name }) => name).join(" ")}; ` +
          `unfinished ${this.#unfinished().join(", ")}`,
      );
    }
    this.#later(() => this.#converge());
  }

  #compare(members: readonly Member[]): void {
    const [first] = members;
    if (first === undefined) return;
    const describe = (member: Member): string => {
      const { stateMachine } = member;
      const list = stateMachine.membership
        .list()
        .map(({ id, name, peerUrls, isLearner }) => `${hexId(id)} ${name} ${peerUrls.join()} ${isLearner}`);
      return [
        ...list,
        `removed ${stateMachine.membership.removed().map(hexId).join()}`,
        describeConfState(member.raftStatus().config),
      ].join("; ");
    };
    const hash = (member: Member): string => {
      const job = member.stateMachine.store.hashByRev(0);
      if ("kind" in job) return job.kind;
      const result = job.step(Number.POSITIVE_INFINITY);
      return `${result?.revision} ${result?.compactRevision} ${result?.hash}`;
    };
    for (const member of members) {
      const differs = (id: CheckId, a: string, b: string): void => {
        if (a !== b) throw new Violation(id, `${first.options.name} has ${a}, and ${member.options.name} has ${b}`);
      };
      differs("G9", describe(first), describe(member));
      differs("G3", hash(first), hash(member));
    }
    this.#world.note(`healed: ${hash(first)}`);
  }
}
