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
import { isCompactedError, readHead } from "../cluster.ts";
import { BackupError, StoreError, WrongTargetError } from "../errors.ts";
import type { History, SnapshotFacts } from "../format/names.ts";
import { routeTo } from "../restore/coverage.ts";
import { pause } from "../work.ts";
import { type AgentContext, Failures } from "./context.ts";
import { decideStart, expiredPieces, type Start, type StartFacts, tailBeforeHole } from "./decisions.ts";
import { type Position, Recording } from "./recording.ts";
import { findOverlap } from "./revisions.ts";
import { saveSnapshot } from "./snapshots.ts";

const retryMs = { min: 250, max: 5000 } as const;
const upkeepMs = 600_000;

/** Returns the snapshot from which the newest revision can be restored. */
const baseOf = (history: History | undefined): SnapshotFacts | undefined =>
  history && routeTo(history.pieces, history.pieces.at(-1)?.last ?? 0)?.snapshot;

/** etcd 3.4 and 3.5 refuse a snapshot with a status that otherwise means a passing failure. */
const mayPass = (error: unknown): boolean =>
  error instanceof StoreError ? error.failure === "away" : isTemporary(error) && !error.message.startsWith("auth: ");

class Agent {
  readonly #context: AgentContext;
  /** The current one, or the last one. */
  #recording: Recording | undefined;
  /** The cluster for which the target was accepted. */
  #clusterId: string | undefined;

  constructor(context: AgentContext) {
    this.#context = context;
  }

  async record(): Promise<void> {
    const { signal } = this.#context;
    const failures = new Failures(this.#context, "record the cluster");
    for (let pauseMs: number = retryMs.min; !signal.aborted; pauseMs = Math.min(2 * pauseMs, retryMs.max)) {
      const startedMs = performance.now();
      const last = this.#recording;
      try {
        const recording = new Recording(this.#context, await this.#findPosition());
        recording.needsSnapshot = last?.needsSnapshot ?? false;
        this.#recording = recording;
        failures.clear();
        await recording.run().finally(() => {
          if (performance.now() - startedMs > retryMs.max) pauseMs = retryMs.min;
        });
      } catch (error) {
        if (signal.aborted) return;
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

  async #findPosition(): Promise<Position> {
    const { client, target, signal, acceptedClusterId } = this.#context;
    // This can wait long for the cluster, and another agent may write meanwhile. So the listing comes after it.
    await readHead(client, signal);
    const newest = (await target.histories()).at(-1);
    if (newest === undefined && this.#recording !== undefined)
      throw new BackupError(
        `${target.store.name} is empty now`,
        "Mount it again, or restart the agent for a new backup.",
      );
    const head = await readHead(client, signal);
    const encrypts = target.recipients.length > 0;
    return await this.#act({ newest, head, acceptedClusterId, encrypts, overlap: undefined });
  }

  async #act(facts: StartFacts): Promise<Position> {
    const { client, target, signal, metrics } = this.#context;
    const { clusterId } = facts.head;
    const start = decideStart(facts);
    if (start.kind === "otherCluster") {
      throw new WrongTargetError(
        `${target.store.name} has the backup of cluster ${start.owner}, but the endpoints belong to cluster ${clusterId}`,
        `Use another target. If this cluster has replaced that one, as after a restore, add --accept-cluster ${clusterId}.`,
      );
    }
    if (start.kind === "needsEncryption")
      throw new WrongTargetError(`${target.store.name} is encrypted`, "Add --encrypt-to, or use another target.");
    this.#clusterId = clusterId;
    if (start.kind === "compare")
      return await this.#act({ ...facts, overlap: await findOverlap(client, clusterId, start.tail, signal) });
    if (start.kind !== "continue") return await this.#startWithSnapshot(start, facts);
    const base = baseOf(facts.newest);
    metrics.snapshot_timestamp_seconds = (base?.lastMs ?? 0) / 1000;
    const earlier = tailBeforeHole(facts.newest?.pieces ?? []);
    const canFill = earlier !== undefined && (await findOverlap(client, clusterId, earlier, signal)) === "same";
    return { clusterId, history: start.history, tail: canFill ? earlier : start.tail, base };
  }

  async #startWithSnapshot(
    start: Extract<Start, { lostFrom: number }>,
    { head, newest }: StartFacts,
  ): Promise<Position> {
    const { client, target, signal, logger, metrics } = this.#context;
    const { kind, history, lostFrom } = start;
    const beforeStoring = async (revision: number): Promise<void> => {
      if (revision >= head.revision && (await readHead(client, signal)).clusterId === head.clusterId) return;
      throw new ClientError(Status.unavailable, "the snapshot has come from a member that is not current", "");
    };
    await target.begin(history);
    const reason = kind === "hole" ? "the cluster has compacted the last shipped revision" : "a history begins";
    const base = await saveSnapshot(this.#context, { history, lostFrom, reason, beforeStoring });
    if (kind === "hole" && base.last > lostFrom) {
      metrics.holes_total += 1;
      logger.log("warn", "a compaction has left a hole in the backup", { first: lostFrom, last: base.last - 1 });
    } else if (kind === "newHistory" && newest !== undefined) {
      logger.log("warn", "the cluster does not continue the last history", { last: newest.name, next: history });
    }
    return { clusterId: head.clusterId, history, tail: base, base };
  }

  /** Runs next to the recording, because a full target needs it most. */
  async keepUp(): Promise<void> {
    const { signal, keepMs } = this.#context;
    const failures = new Failures(this.#context, "remove expired pieces");
    while (this.#clusterId === undefined && !signal.aborted) await pause(retryMs.min, signal);
    // The first recording has just read the target itself.
    for (let recording: Recording | undefined; !signal.aborted; recording = this.#recording) {
      try {
        await this.#inspect(recording);
        failures.clear();
      } catch (error) {
        failures.add(error);
        // A bucket that was emptied still takes pieces, but nobody can restore them.
        if (!(error instanceof StoreError)) recording?.end(error);
      }
      await pause(Math.min(upkeepMs, keepMs), signal);
    }
  }

  /** Removes expired pieces, and notices pieces that have disappeared. */
  async #inspect(recording: Recording | undefined): Promise<void> {
    const { target, signal, keepMs, logger } = this.#context;
    const histories = await target.histories();
    const newest = histories.at(-1);
    if (newest?.name !== recording?.position.history)
      recording?.end(new BackupError("the target was emptied, or another history has begun"));
    else if (recording !== undefined && baseOf(newest) === undefined) recording.needsSnapshot = true;
    if (newest?.clusterId !== this.#clusterId) return;
    const expired = expiredPieces(histories, Date.now(), keepMs);
    for (const { path } of expired) {
      if (signal.aborted) return;
      await target.store.remove(path);
    }
    if (expired.length > 0) logger.log("info", "removed expired pieces", { pieces: expired.length });
  }
}

/** Records the cluster until the signal fires. @throws for wrong settings, and for the target of another cluster. */
export async function runAgent(context: AgentContext): Promise<void> {
  const ended = new AbortController();
  const agent = new Agent({ ...context, signal: AbortSignal.any([context.signal, ended.signal]) });
  const jobs = [agent.record(), agent.keepUp()].map((job) => job.finally(() => ended.abort()));
  await Promise.allSettled(jobs);
  await Promise.all(jobs);
}
