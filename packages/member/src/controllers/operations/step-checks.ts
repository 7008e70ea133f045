/** The waits of an operation that need answers of other members. */
import { isAddition, type MemberEdit } from "@quorate/api";
import type { Job, MemberId, Term } from "@quorate/base";
import type { MemberContext } from "../../context.ts";
import { announceRemoval } from "../../membership/3-proposal/removal-notice.ts";
import { probe, type Probe } from "../../membership/facts/address-probe.ts";
import type { Readiness } from "../../membership/facts/readiness.ts";

/** Why an operation cannot take its next step now. */
export interface StepObstacle {
  readonly text: string;
  /** Whether the obstacle clears without intervention. The time limit of the operation then does not apply. */
  readonly isProgress: boolean;
}

const asking: StepObstacle = { text: "the members are being asked", isProgress: false };
/** If no voter stays, clients get this time to learn of the new ones. They read the member list every two seconds. */
const learningMs = 3000;

/** An announced removal. */
interface Notice {
  readonly key: string;
  /** Whether all members to be removed have answered, or missed their deadline. */
  isOver: boolean;
}

export class StepChecks {
  readonly #context: MemberContext;
  readonly #readiness: Readiness;
  readonly #onAnswers: () => void;
  readonly #job: Job;
  /** The results of the last probes. They are valid only while `onAnswers` runs. */
  #answers: ReadonlyMap<MemberId, Probe> | undefined;
  #lastObstacle: StepObstacle = asking;
  #told: Notice | undefined;
  /** The joint configuration for which `learningMs` runs, and the start of that time. */
  #noticed: { readonly key: string; readonly atMs: number } | undefined;

  constructor(context: MemberContext, readiness: Readiness, onAnswers: () => void) {
    this.#context = context;
    this.#readiness = readiness;
    this.#onAnswers = onAnswers;
    this.#job = context.tasks.job();
  }

  /**
   * Returns why these learners are not ready. An open connection can belong to a frozen process, or to one that has started
   * as etcd since its last handshake. So all running members answer over new connections first.
   */
  whyNotReady(learners: readonly MemberEdit[]): StepObstacle | undefined {
    const obstacles = learners.flatMap((edit) => this.#obstacleOf(edit) ?? []);
    const obstacle = obstacles.find(({ isProgress }) => !isProgress) ?? obstacles[0];
    if (this.#answers !== undefined) this.#lastObstacle = obstacle ?? asking;
    if (obstacle !== undefined || this.#answers !== undefined) return obstacle;
    this.#job.run(() => this.#poll(learners.map(({ id }) => id)));
    return this.#lastObstacle;
  }

  #obstacleOf(edit: MemberEdit): StepObstacle | undefined {
    const answer = this.#answers?.get(edit.id);
    let why = this.#readiness.whyNotReady(edit.id, answer?.answers === true ? answer.handshake?.applied : undefined);
    if (why === undefined && this.#answers !== undefined && answer?.answers !== true) {
      why = { kind: "other", text: `does not answer at its peer URLs (${answer?.why ?? "it was not asked"})` };
    }
    if (why === undefined) return undefined;
    const at = isAddition(edit) && why.kind === "unstarted" ? ` at ${edit.peerUrls.join()}` : "";
    return { text: `${edit.member} ${why.text}${at}`, isProgress: why.kind === "catching-up" };
  }

  async #poll(learners: readonly MemberId[]): Promise<void> {
    const { localId, membership } = this.#context;
    const asked = membership
      .list()
      .filter(({ id }) => id !== localId && (learners.includes(id) || this.#readiness.isHealthy(id)));
    const probes = asked.map(async ({ id, peerUrls }) => [id, await probe(this.#context, id, peerUrls)] as const);
    this.#answers = new Map(await Promise.all(probes));
    this.#onAnswers();
    this.#answers = undefined;
  }

  /** Tells whether the members that the next entry removes have drained their clients. Otherwise asks them to. */
  haveClientsLeft(term: Term, leaving: readonly MemberId[]): boolean {
    const { clock, membership } = this.#context;
    const key = `${term} ${leaving.join()}`;
    if (this.#told?.key === key) return this.#told.isOver;
    const running = membership.list().filter(({ id }) => leaving.includes(id) && this.#readiness.isHealthy(id));
    if (this.#noticed?.key !== key) this.#noticed = { key, atMs: clock.nowMs() };
    const stays = membership.list().some(({ id, isLearner }) => !isLearner && membership.halfOf(id) === "");
    if (!stays && running.length > 0 && clock.nowMs() - this.#noticed.atMs < learningMs) return false;
    if (running.length === 0) return true;
    const told: Notice = { key, isOver: false };
    this.#told = told;
    Promise.all(running.map(({ id }) => announceRemoval(this.#context, id)))
      .then(() => {
        told.isOver = true;
        this.#onAnswers();
      })
      .catch((error: unknown) => this.#context.fail(error));
    return false;
  }
}
