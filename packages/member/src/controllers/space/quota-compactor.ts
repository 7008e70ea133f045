import { encodeCompactionRequest, KvError } from "@quorate/api";
import { budgets, type Job, LogThrottle, TurnBudget } from "@quorate/base";
import { decodeKeyValue, mainOf, revisionBound } from "@quorate/mvcc";
import { anonymous, RequestKind } from "@quorate/state";
import { compactsNearQuota, rowsOf } from "@quorate/datadir";
import type { MemberContext } from "../../context.ts";
import type { Requests } from "../../requests/requests.ts";
import type { RevisionSizes, SpaceResource } from "./resources.ts";
import { marginBytes } from "./decision.ts";

/** The newest revisions stay for watchers for at least this time. */
const recentMs = 300_000;
const slice = { rows: 500, bytes: 1024 * 1024 } as const;
/** However long that takes, the search reads so many bytes for each one that is written meanwhile. */
const readPerWritten = 4;
/** Shares of the margin. */
const share = { spared: 0.25, freedMin: 0.1, freedGoal: 0.5, growth: 0.1 } as const;

/** Sums over the rows up to and including a revision. */
interface Mark extends RevisionSizes {
  readonly revision: number;
}

/**
 * The setting `compact-near-quota`, for one resource. The leader reads the revisions from the oldest one, and adds up what
 * each write has replaced. It compacts only as far as it must, and only if that frees enough.
 */
export class QuotaCompactor {
  readonly #context: MemberContext;
  readonly #requests: Pick<Requests, "whenProposed">;
  readonly #resource: SpaceResource;
  readonly #margin: number;
  readonly #logThrottle: LogThrottle;
  readonly #job: Job;
  /** The last search that found too little. The next one waits for growth, or until its revisions are no longer recent. */
  #rest: { readonly atMs: number; readonly revision: number; readonly inUseBytes: number } | undefined;
  #oldUpTo = 0;

  constructor(context: MemberContext, requests: Pick<Requests, "whenProposed">, resource: SpaceResource) {
    this.#resource = resource;
    this.#margin = marginBytes(resource.bytesMax);
    this.#context = context;
    this.#requests = requests;
    this.#job = context.tasks.job();
    this.#logThrottle = new LogThrottle(() => context.clock.nowMs());
  }

  /** Whether this member compacts in time, as far as it knows. */
  get keepsUp(): boolean {
    return this.#isOn && this.#rest === undefined;
  }

  get #isOn(): boolean {
    const { storage, node, localId } = this.#context;
    return (
      node.lead === localId && compactsNearQuota(storage.stateMachine.extension) && !storage.stateMachine.alarms.corrupt
    );
  }

  get #isShort(): boolean {
    const { bytesMax } = this.#resource;
    return bytesMax > 0 && this.#resource.usedBytes() >= bytesMax - this.#margin;
  }

  get #isNeeded(): boolean {
    return this.#isOn && !this.#context.storage.stateMachine.store.compacting && this.#isShort;
  }

  onTick(): void {
    if (this.#rest !== undefined && !this.#isShort) this.#rest = undefined;
    if (!this.#job.isDue() || !this.#isNeeded || this.#isResting()) return;
    this.#job.run(() =>
      this.#compact().catch((error: unknown) => {
        // Without a quorum, or if a client has compacted first, the next run decides again.
        if (!(error instanceof KvError)) throw error;
      }),
    );
  }

  #isResting(): boolean {
    const { clock, storage } = this.#context;
    const rest = this.#rest;
    if (rest === undefined) return false;
    if (clock.nowMs() - rest.atMs < recentMs)
      return this.#resource.usedBytes() - rest.inUseBytes < share.growth * this.#margin;
    if (this.#oldUpTo === storage.stateMachine.store.revision) return true;
    this.#oldUpTo = rest.revision;
    return false;
  }

  /**
   * Yields a mark for each slice of the revisions. A large revision gets several, of which the last one is complete.
   *
   * The oldest rows often come from the disk. A slice of them could fill the turn, and leave no time to apply writes.
   */
  *#marks(last: number, bytesMax: number): Generator<Mark, void> {
    const { backend, stateMachine } = this.#context.storage;
    // The last compaction has left the tombstones of its own revision.
    let from = revisionBound(Math.max(1, stateMachine.store.compactRevision));
    let revision = 0;
    let writtenBytes = 0;
    let freedBytes = 0;
    const usedBefore = this.#resource.usedBytes();
    for (;;) {
      const budget = new TurnBudget(this.#context.clock, budgets.compactionSearch);
      const dueBytes = readPerWritten * (this.#resource.usedBytes() - usedBefore);
      let leftBytes = bytesMax;
      const visit = (key: Uint8Array, row: Uint8Array): boolean => {
        revision = mainOf(key);
        from = Uint8Array.of(...key, 0);
        const readBefore = stateMachine.store.reads.bytes;
        const cost = this.#resource.costOf(decodeKeyValue(row).key, revision, row.length);
        writtenBytes += cost.writtenBytes;
        freedBytes += cost.freedBytes;
        leftBytes -= row.length + Math.max(cost.freedBytes, stateMachine.store.reads.bytes - readBefore);
        return leftBytes > 0 && (writtenBytes < dueBytes || !budget.isOver);
      };
      if (rowsOf(backend).range(from, revisionBound(last + 1), visit, slice.rows) === 0) return;
      yield { revision, writtenBytes, freedBytes };
    }
  }

  async #compact(): Promise<void> {
    const { clock, logger, storage } = this.#context;
    const { store } = storage.stateMachine;
    const { revision: last, compactRevision: compacted } = store;
    const { shortage, bytesMax } = this.#resource;
    const margin = this.#margin;
    const inUseBytes = this.#resource.usedBytes();
    const goalBytes = inUseBytes - (bytesMax - margin) + share.freedGoal * margin;
    const waiting: Mark[] = [];
    let best: Mark | undefined;
    for (const mark of this.#marks(last, Math.min(slice.bytes, margin / 20))) {
      const mayGo = ({ revision, writtenBytes }: Mark): boolean =>
        revision <= this.#oldUpTo ||
        (revision < mark.revision && mark.writtenBytes - writtenBytes >= share.spared * margin);
      if (mark.revision > compacted) waiting.push(mark);
      while (waiting[0] !== undefined && mayGo(waiting[0])) best = waiting.shift();
      if (best !== undefined && best.freedBytes >= goalBytes) break;
      await new Promise<void>((resolve) => clock.nextTurn(resolve));
      if (
        storage.isClosed ||
        storage.stateMachine.store !== store ||
        store.compactRevision !== compacted ||
        !this.#isNeeded
      )
        return;
    }
    if (best === undefined || best.freedBytes < share.freedMin * margin) {
      this.#rest = { atMs: clock.nowMs(), revision: last, inUseBytes };
      if (this.#logThrottle.passes("rest"))
        logger.log("warn", `${shortage}, but live keys and recent revisions fill it, so nothing is compacted`);
      return;
    }
    const body = encodeCompactionRequest({ revision: best.revision });
    await this.#requests.whenProposed(RequestKind.compaction, body, anonymous);
    await storage.whenCompacted();
    this.#rest = undefined;
    logger.log("info", `compacted the oldest revisions, because ${shortage}`, {
      revision: best.revision,
    });
  }
}
