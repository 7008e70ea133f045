/**
 * The agent of `quoratectl backup run`. The target is its only state.
 *
 * ```
 *   read the target and the cluster ──► decideStart ──► snapshot, if needed ──► Recording
 *          ▲                                                                        │
 *          └──────────────────── lost stream, compaction, damage ───────────────────┘
 * ```
 */
import { ClientError, isTemporary, Status } from "@quorate/client";
import { isCompactedError, readHead } from "@quorate/keys";
import { BackupError, StoreError, WrongTargetError } from "../errors.ts";
import { hasNote, type Timeline, type SnapshotFacts } from "../format/names.ts";
import { routeTo } from "../restore/coverage.ts";
import { pause } from "../work.ts";
import { type AgentContext, Failures } from "./context.ts";
import { decideAgentStart, type AgentStartFacts, tailBeforeGap } from "./decisions.ts";
import { type RecordingStart, Recording, StalledError } from "./recording.ts";
import { findOverlap } from "./revisions.ts";
import { startWithSnapshot } from "./fresh-start.ts";
import { Retention } from "./retention.ts";

const retryMs = { min: 250, max: 5000 } as const;
/** An assumption: within this time, no cluster is emptied, passes its old revision, and compacts it. */
const followingMs = 5000;
const outline = { isOutline: true } as const;

/** Returns the snapshot from which the newest revision can be restored. */
const baseOf = (timeline: Timeline | undefined): SnapshotFacts | undefined =>
  timeline && routeTo(timeline.segments, timeline.segments.at(-1)?.last ?? 0)?.snapshot;

function mayPass(error: unknown): boolean {
  if (error instanceof StoreError) return error.failure === "away";
  // After a response that was too large, the client asks for fragments.
  if (error instanceof ClientError && error.status === Status.resourceExhausted) return true;
  // etcd 3.4 and 3.5 refuse a snapshot with a status that otherwise means a passing failure.
  return isTemporary(error) && !error.message.startsWith("auth: ");
}

class Agent {
  readonly #context: AgentContext;
  readonly #retention: Retention;
  /** Why the last attempt has ended. */
  #lastError: unknown;
  /** The current one, or the last one. */
  #recording: Recording | undefined;
  /** The cluster for which the target was accepted. */
  #clusterId: string | undefined;

  constructor(context: AgentContext) {
    this.#context = context;
    this.#retention = new Retention(context);
  }

  async record(): Promise<void> {
    const { signal } = this.#context;
    const failures = new Failures(this.#context, "record the cluster");
    for (let pauseMs: number = retryMs.min; !signal.aborted; pauseMs = Math.min(2 * pauseMs, retryMs.max)) {
      const startedMs = performance.now();
      const last = this.#recording;
      try {
        const recording = new Recording(this.#context, await this.#findPosition(), last);
        await this.#retention.storeGivenKeep();
        this.#recording = recording;
        this.#retention.isDue ||= recording.position.timeline !== last?.position.timeline;
        failures.clear();
        await recording.run().finally(() => {
          if (performance.now() - startedMs > retryMs.max) pauseMs = retryMs.min;
        });
      } catch (error) {
        if (signal.aborted) return;
        this.#lastError = error;
        // Wrong settings end the command at its start. Later, the agent waits for a repair.
        if (error instanceof WrongTargetError || (this.#recording === undefined && !mayPass(error))) throw error;
        if (!isCompactedError(error)) failures.add(error);
        // A full disk must not keep a member busy with snapshots.
        if (error instanceof BackupError && this.#recording === last)
          await pause(performance.now() - startedMs, signal);
      }
      await pause(pauseMs, signal);
    }
  }

  async #findPosition(): Promise<RecordingStart> {
    const { client, target, signal, acceptedClusterId } = this.#context;
    // This can wait long for the cluster, and another agent may write meanwhile. So the listing comes after it.
    await readHead(client, signal);
    // A mount would hide a new backup. The check comes first, so that no mount falls between it and the listing.
    const unmounted = target.store.findUnmounted?.();
    const timelines = await target.timelines(outline);
    const newest = timelines.at(-1);
    if (newest === undefined && unmounted !== undefined) throw unmounted;
    if (newest === undefined && this.#recording !== undefined)
      throw new BackupError(
        `${target.store.name} is empty now`,
        "Mount it again, or restart the agent for a new backup.",
      );
    const head = await readHead(client, signal);
    // The operator has said that another cluster replaces this one. But it still runs, so the other one may be a drill.
    const own = timelines.findLast(({ clusterId }) => clusterId === head.clusterId);
    if (own !== undefined && newest !== undefined && own !== newest) {
      // A flag that accepts this cluster may be left from its first time, so it releases nothing.
      for (const { name } of acceptedClusterId === head.clusterId ? [own, newest] : [own])
        await target.writeNote(name, { kind: "parted", value: 1 });
    }
    const encrypts = target.recipients.length > 0;
    const overlap = this.#lastError instanceof StalledError ? "unknown" : undefined;
    return await this.#act({ newest, head, acceptedClusterId, encrypts, overlap });
  }

  async #act(facts: AgentStartFacts): Promise<RecordingStart> {
    const { target, metrics } = this.#context;
    const { clusterId } = facts.head;
    const start = decideAgentStart(facts);
    if (start.kind === "otherCluster") {
      throw new WrongTargetError(
        `${target.store.name} has the backup of cluster ${start.owner}, but the endpoints belong to cluster ${clusterId}`,
        `Use another target. If this cluster has replaced that one, as after a restore, add --accept-cluster ${clusterId}. ` +
          `A restore then takes this cluster, which is at revision ${facts.head.revision}. The old backups, up to revision ${facts.newest?.segments.at(-1)?.last}, stay until the period of --keep ends.`,
      );
    }
    if (start.kind === "needsEncryption")
      throw new WrongTargetError(`${target.store.name} is encrypted`, "Add --encrypt-to, or use another target.");
    this.#clusterId = clusterId;
    if (start.kind === "compare")
      return await this.#act({ ...facts, overlap: await findOverlap(this.#context, clusterId, start.tail) });
    if (start.kind !== "continue") {
      const newest = facts.newest?.clusterId === clusterId ? facts.newest : undefined;
      const known = {
        mayContinue: start.kind === "unsure",
        wasFollowing: this.#wasFollowing(),
        isAlike: facts.overlap === "alike",
      };
      return await startWithSnapshot(this.#context, { head: facts.head, newest, next: start.timeline, ...known });
    }
    const base = baseOf(facts.newest);
    metrics.snapshot_timestamp_seconds = (base?.lastMs ?? 0) / 1000;
    metrics.snapshot_overdue = Number(facts.newest !== undefined && hasNote(facts.newest, "overdue", base?.lastMs));
    const earlier = tailBeforeGap(facts.newest?.segments ?? []);
    const canFill =
      earlier !== undefined && ["same", "alike"].includes(await findOverlap(this.#context, clusterId, earlier));
    return { clusterId, timeline: start.timeline, tail: canFill ? earlier : start.tail, base };
  }

  /** Tells whether the agent has only just fallen behind, on a stream that was not lost. */
  #wasFollowing(): boolean {
    const hasFallenBehind = isCompactedError(this.#lastError) || this.#lastError instanceof StalledError;
    return hasFallenBehind && performance.now() - (this.#recording?.endedMs ?? -Infinity) < followingMs;
  }

  /** Runs next to the recording, because a full target needs it most. */
  async enforceRetention(): Promise<void> {
    const { signal, target } = this.#context;
    const failures = new Failures(this.#context, "remove expired segments");
    while (this.#clusterId === undefined && !signal.aborted) await pause(retryMs.min, signal);
    for (; !signal.aborted; await this.#retention.pause()) {
      // A recording that has asked for this round has just read the target itself.
      const recording = this.#retention.isDue ? undefined : this.#recording;
      this.#retention.isDue = false;
      try {
        const timelines = await target.timelines(outline).catch((error: unknown) => {
          // A bucket that was emptied still takes segments, but nobody can restore them.
          if (!(error instanceof StoreError)) recording?.end(error);
          throw error;
        });
        const newest = timelines.at(-1);
        if (newest?.name !== recording?.position.timeline)
          recording?.end(new BackupError("the target was emptied, or another timeline has begun"));
        else if (recording !== undefined && baseOf(newest) === undefined) recording.needsSnapshot = true;
        if (newest?.clusterId === this.#clusterId) await this.#retention.round(timelines);
        failures.clear();
      } catch (error) {
        if (!signal.aborted) failures.add(error);
      }
    }
    // A failure is harmless: without the stored ages, the next agent prunes later.
    await this.#retention.storeAges().catch(() => undefined);
  }
}

/** Records the cluster until the signal fires. @throws for wrong settings, and for the target of another cluster. */
export async function runAgent(context: AgentContext): Promise<void> {
  const ended = new AbortController();
  const agent = new Agent({ ...context, signal: AbortSignal.any([context.signal, ended.signal]) });
  const jobs = [agent.record(), agent.enforceRetention()].map((job) => job.finally(() => ended.abort()));
  await Promise.allSettled(jobs);
  await Promise.all(jobs);
}
