/** Lets doctor observe the cluster as long as a page asks, and keeps the curves. */
import { hexId } from "@quorate/base";
import {
  alarmsIn,
  bySeverity,
  type Diagnosis,
  type Finding,
  isSlowToHash,
  type Observation,
  type ObservedMember,
  quotaOf,
  startOf,
} from "@quorate/doctor";
import type { Health, Point } from "./messages.ts";

/** Pages that ask sooner share the last observation. */
const freshMs = 1500;
const pointsMax = 300;
/** A curve has a gap after this time without an observation. */
const gapMs = 30_000;
/** Each member reads its whole database for a comparison of the data. */
const compareMs = 600_000;

/** Returns how much a counter has grown. Undefined if the member has restarted. */
function growth(name: string, now: ObservedMember, before: Observation): number | undefined {
  const old = before.members.find(({ id }) => id === now.id)?.view;
  const from = old?.metrics?.value(name);
  const to = now.view?.metrics?.value(name);
  const isSame = Math.abs((startOf(old) ?? 0) - (startOf(now.view) ?? 0)) < 1;
  return from === undefined || to === undefined || !isSame ? undefined : to - from;
}

function pointOf(observation: Observation, before: Observation | undefined): Point {
  const seconds = observation.wallMs / 1000;
  if (before === undefined || observation.wallMs - before.wallMs > gapMs)
    return { seconds, requestsPerSecond: null, syncMs: null };
  const requests = observation.members.flatMap((member) => growth("grpc_server_started_total", member, before) ?? []);
  const means = observation.members.flatMap((member) => {
    const [sum, count] = ["sum", "count"].map((part) =>
      growth(`etcd_disk_wal_fsync_duration_seconds_${part}`, member, before),
    );
    return sum === undefined || count === undefined || count === 0 ? [] : (1000 * sum) / count;
  });
  return {
    seconds,
    requestsPerSecond:
      requests.length === 0 ? null : (1000 * requests.reduce((a, b) => a + b)) / (observation.wallMs - before.wallMs),
    syncMs: means.length === 0 ? null : Math.max(...means),
  };
}

export class Monitor {
  /** Undefined before the first one. */
  observation: Observation | undefined;
  readonly #diagnosis: Diagnosis;
  readonly #hashTimeoutMs: number;
  readonly #points: Point[] = [];
  #health: Promise<Health> | undefined;
  #staleAtMs = 0;
  /** The first observation compares nothing, so that it is quick. */
  #compareAtMs = performance.now() + 4 * freshMs;
  /** From the last comparison. */
  #differences: readonly Finding[] = [];

  constructor(diagnosis: Diagnosis, hashTimeoutMs: number) {
    this.#hashTimeoutMs = hashTimeoutMs;
    this.#diagnosis = diagnosis;
  }

  health(): Promise<Health> {
    if (this.#health !== undefined && performance.now() < this.#staleAtMs) return this.#health;
    this.#staleAtMs = Number.POSITIVE_INFINITY;
    this.#health = this.#examine().finally(() => {
      this.#staleAtMs = performance.now() + freshMs;
    });
    return this.#health;
  }

  /** Called after a change, so that no observation from before it is shown again. */
  async expire(): Promise<void> {
    await this.#health?.catch(() => undefined);
    // Another request may have begun a new observation meanwhile.
    if (this.#staleAtMs !== Number.POSITIVE_INFINITY) this.#staleAtMs = 0;
  }

  async #examine(): Promise<Health> {
    // With a large database, the page would stand still meanwhile, and keep all members busy.
    const isCheap = this.observation !== undefined && !isSlowToHash(this.observation);
    const compares = (isCheap || this.#differences.length > 0) && performance.now() >= this.#compareAtMs;
    const { observation, report, isSettled, suspected } = await this.#diagnosis.next(
      compares ? this.#hashTimeoutMs : undefined,
    );
    const isDifference = ({ code }: Finding): boolean => code === "data-differs";
    if (compares) {
      this.#differences = report.findings.filter(isDifference);
      // A new difference needs a second observation.
      const isOpen = suspected.some(isDifference) && this.#differences.length === 0;
      this.#compareAtMs = performance.now() + (isOpen ? 0 : this.#differences.length > 0 ? gapMs : compareMs);
    }
    if (this.#points.push(pointOf(observation, this.observation)) > pointsMax) this.#points.shift();
    this.observation = observation;
    const space = observation.members.flatMap((member) => {
      const { status } = member.view ?? {};
      return status === undefined
        ? []
        : {
            id: hexId(member.id),
            label: member.label,
            bytes: status.dbSize,
            usedBytes: status.dbSizeInUse,
            quotaBytes: quotaOf(member),
          };
    });
    return {
      findings: bySeverity([...this.#differences, ...report.findings.filter((finding) => !isDifference(finding))]),
      isSettled,
      revision: Math.max(0, ...observation.own.map(({ status }) => status?.header?.revision ?? 0)),
      space,
      alarms: alarmsIn({ observation }).map(({ type, member }) => `${type} (${member?.label ?? "no present member"})`),
      points: [...this.#points],
    };
  }
}
