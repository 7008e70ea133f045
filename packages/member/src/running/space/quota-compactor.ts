import { encodeCompactionRequest, KvError } from "@quorate/api";
import { RepeatFilter } from "@quorate/base";
import { decodeKeyValue, mainOf, revisionBound } from "@quorate/mvcc";
import { anonymous, RequestKind } from "@quorate/state";
import { rowsOf } from "../../data-dir/database.ts";
import { compactsNearQuota } from "../../records/settings.ts";
import type { MemberContext } from "../context.ts";
import type { Requests } from "../requests/requests.ts";
import { marginBytes } from "./verdict.ts";

/** The newest revisions stay for watchers for at least this time. */
const recentMs = 300_000;
const slice = { rows: 500, bytes: 1024 * 1024 } as const;
/** Shares of the margin. */
const share = { spared: 0.25, freedMin: 0.1, freedGoal: 0.5, growth: 0.1 } as const;

/** Sums over the rows up to and including a revision. */
interface Mark {
  readonly revision: number;
  readonly writtenBytes: number;
  readonly freedBytes: number;
}

/**
 * The setting `compact-near-quota`. The leader reads the revisions from the oldest one, and adds up the values that each
 * write has replaced. It compacts only as far as it must, and only if that frees enough.
 */
export class QuotaCompactor {
  readonly #context: MemberContext;
  readonly #requests: Pick<Requests, "propose">;
  readonly #repeats: RepeatFilter;
  #isBusy = false;
  /** The last search that found too little. The next one waits for growth, or until its revisions are no longer recent. */
  #rest: { readonly atMs: number; readonly revision: number; readonly inUseBytes: number } | undefined;
  #oldUpTo = 0;

  constructor(context: MemberContext, requests: Pick<Requests, "propose">) {
    this.#context = context;
    this.#requests = requests;
    this.#repeats = new RepeatFilter(() => context.clock.nowMs());
  }

  get #isNeeded(): boolean {
    const { options, storage, node, localId } = this.#context;
    const [{ quotaBytes, hasRetention }, { machine, backend }] = [options, storage];
    if (quotaBytes <= 0 || hasRetention === true || node.lead !== localId || !compactsNearQuota(machine.own))
      return false;
    return (
      !machine.alarms.corrupt &&
      !machine.store.compacting &&
      backend.sizeInUse() >= quotaBytes - marginBytes(quotaBytes)
    );
  }

  onTick(): void {
    if (this.#isBusy || !this.#isNeeded || this.#isResting()) return;
    this.#isBusy = true;
    this.#compact()
      .finally(() => {
        this.#isBusy = false;
      })
      .catch((error: unknown) => {
        if (!(error instanceof KvError)) this.#context.fail(error);
      });
  }

  #isResting(): boolean {
    const [{ clock, options, storage }, rest] = [this.#context, this.#rest];
    if (rest === undefined) return false;
    if (clock.nowMs() - rest.atMs < recentMs)
      return storage.backend.sizeInUse() - rest.inUseBytes < share.growth * marginBytes(options.quotaBytes);
    if (this.#oldUpTo === storage.machine.store.revision) return true;
    this.#oldUpTo = rest.revision;
    return false;
  }

  /** Yields a mark for each slice of the revisions. A large revision gets several, of which the last one is complete. */
  *#marks(last: number, bytesMax: number): Generator<Mark, void> {
    const { backend, machine } = this.#context.storage;
    let from = revisionBound(Math.max(0, machine.store.compactRevision) + 1);
    let [revision, writtenBytes, freedBytes] = [0, 0, 0];
    for (;;) {
      const end = writtenBytes + freedBytes + bytesMax;
      const visit = (key: Uint8Array, row: Uint8Array): boolean => {
        [revision, from] = [mainOf(key), Uint8Array.of(...key, 0)];
        writtenBytes += row.length;
        freedBytes += machine.store.previousRow(decodeKeyValue(row).key, revision)?.length ?? 0;
        return writtenBytes + freedBytes < end;
      };
      if (rowsOf(backend).range(from, revisionBound(last + 1), visit, slice.rows) === 0) return;
      yield { revision, writtenBytes, freedBytes };
    }
  }

  async #compact(): Promise<void> {
    const { clock, logger, options, storage } = this.#context;
    const [margin, { store }] = [marginBytes(options.quotaBytes), storage.machine];
    const [last, compacted, inUseBytes] = [store.revision, store.compactRevision, storage.backend.sizeInUse()];
    const waiting: Mark[] = [];
    let best: Mark | undefined;
    for (const mark of this.#marks(last, Math.min(slice.bytes, margin / 20))) {
      const mayGo = ({ revision, writtenBytes }: Mark): boolean =>
        revision <= this.#oldUpTo ||
        (revision < mark.revision && mark.writtenBytes - writtenBytes >= share.spared * margin);
      waiting.push(mark);
      while (waiting[0] !== undefined && mayGo(waiting[0])) best = waiting.shift();
      if (best !== undefined && best.freedBytes >= share.freedGoal * margin) break;
      await new Promise<void>((resolve) => clock.nextTurn(resolve));
      if (storage.isClosed || storage.machine.store !== store || store.compactRevision !== compacted || !this.#isNeeded)
        return;
    }
    if (best === undefined || best.freedBytes < share.freedMin * margin) {
      this.#rest = { atMs: clock.nowMs(), revision: last, inUseBytes };
      if (this.#repeats.passes("rest"))
        logger.log(
          "warn",
          "the database is near its quota, but live keys and recent revisions fill it, so nothing is compacted",
        );
      return;
    }
    const body = encodeCompactionRequest({ revision: best.revision });
    await new Promise((settle, fail) =>
      this.#requests.propose(RequestKind.compaction, body, { settle, fail }, anonymous),
    );
    await storage.whenCompacted();
    this.#rest = undefined;
    logger.log("info", "compacted the oldest revisions, because the database is near its quota", {
      revision: best.revision,
    });
  }
}
