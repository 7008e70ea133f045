import { AlarmAction, AlarmType, encodeAlarmRequest, KvError, nameOrId } from "@quorate/api";
import { errorText, freeSpaceOf, InvariantError, type Job, LogThrottle } from "@quorate/base";
import { anonymous, type MemberRecord, RequestKind } from "@quorate/state";
import { compactsNearQuota } from "@quorate/datadir";
import type { SpaceReport } from "../../peer-rpc/methods.ts";
import type { MemberPorts } from "../../options.ts";
import type { MemberContext } from "../../context.ts";
import type { Requests } from "../../requests/requests.ts";
import { QuotaCompactor } from "./quota-compactor.ts";
import { resourcesOf } from "./resources.ts";
import {
  allHaveHeadroom,
  freeBytesNeeded,
  hasHeadroom,
  isWorthDefragmenting,
  mustAbortSnapshots,
  type OtherMember,
  type SpaceFacts,
  whyNotItsTurn,
} from "./decision.ts";

/** A random part of the same length is added, so that two members do not keep asking at the same time. */
const pollMs = 1000;
/** Pauses after a defragmentation. Under heavy writes, a small file has unused pages again at once. */
const cooldownMs = { succeeded: 10_000, failed: 10 * 60_000 } as const;

/**
 * `--auto-defrag`: defragments the database of this member, and ends the alarm NOSPACE.
 *
 * A member marks itself as busy, and then asks all others whether they are. Of two members, at least one sees the mark of
 * the other. So they run one at a time without a stored lock that a crash could leave behind.
 */
export class SpaceController {
  readonly #context: MemberContext;
  readonly #ports: Pick<MemberPorts, "disk" | "random">;
  readonly #requests: Pick<Requests, "whenProposed" | "whenLinearizable">;
  readonly #logThrottle: LogThrottle;
  readonly #compactors: readonly QuotaCompactor[];
  readonly #job: Job;
  #cooldownEndMs = 0;
  #isBusy = false;
  #lastSizeBytes = 0;

  constructor(
    context: MemberContext,
    ports: Pick<MemberPorts, "disk" | "random">,
    requests: Pick<Requests, "whenProposed" | "whenLinearizable">,
  ) {
    this.#context = context;
    this.#ports = ports;
    this.#requests = requests;
    this.#job = context.tasks.job();
    this.#compactors = resourcesOf(context).map((resource) => new QuotaCompactor(context, requests, resource));
    this.#logThrottle = new LogThrottle(() => context.clock.nowMs());
  }

  get compactionKeepsUp(): boolean {
    return this.#compactors.every(({ keepsUp }) => keepsUp);
  }

  get #facts(): SpaceFacts {
    const { options, storage } = this.#context;
    const { quotaBytes, requestBytesMax } = options;
    return {
      sizeBytes: storage.backend.size(),
      inUseBytes: storage.backend.sizeOfTree(),
      quotaBytes,
      requestBytesMax,
      compactsNearQuota: compactsNearQuota(storage.stateMachine.extension),
    };
  }

  /** Answers another member, also without `--auto-defrag`. @throws KvError if this member is not healthy. */
  async report(): Promise<SpaceReport> {
    const isBusy = (): boolean => this.#isBusy || this.#context.storage.defragmentation.isRunning;
    // A busy spare must not pass for a silent one.
    if (isBusy()) return { isBusy: true, hasRoom: false };
    await this.#requests.whenLinearizable();
    return { isBusy: isBusy(), hasRoom: hasHeadroom(this.#facts) };
  }

  onTick(): void {
    for (const compactor of this.#compactors) compactor.onTick();
    this.#protectDisk();
    if (this.#context.options.autoDefrag !== true) return;
    this.#job.run(async () => {
      try {
        await this.#poll();
      } catch (error) {
        // Without a quorum, the next look tries again.
        if (!(error instanceof KvError)) throw error;
      }
      return pollMs + this.#ports.random.below(pollMs);
    });
  }

  /** The quota does not limit the space that snapshots hold, so the disk must. */
  #protectDisk(): void {
    const { logger, options, storage } = this.#context;
    const isGrowing = storage.backend.size() > this.#lastSizeBytes;
    this.#lastSizeBytes = storage.backend.size();
    const heldBytes = storage.backend.sizeHeldBySnapshots();
    const [free] = heldBytes === 0 ? [] : freeSpaceOf(this.#ports.disk, [options.dataDir]);
    if (free === undefined || !mustAbortSnapshots({ heldBytes, freeBytes: free.bytes, isGrowing })) return;
    const reason =
      `${options.name} has aborted the snapshot, because its database grows during the transfer, and its disk has only ` +
      `${Math.floor(free.bytes / 1e6)} MB free; enlarge that disk, write less, or use a faster connection`;
    storage.backend.abortSnapshots(reason);
    logger.log("warn", "aborted the transfer of snapshots before the disk is full", {
      reason,
      "held-bytes": heldBytes,
    });
  }

  async #poll(): Promise<void> {
    const { clock, storage } = this.#context;
    if (clock.nowMs() >= this.#cooldownEndMs && isWorthDefragmenting(this.#facts)) await this.#takeTurn();
    if (storage.stateMachine.alarms.noSpace && hasHeadroom(this.#facts) && allHaveHeadroom(await this.#askOthers()))
      await this.#endAlarm();
  }

  async #takeTurn(): Promise<void> {
    const { logger, storage } = this.#context;
    await storage.whenCompacted();
    await this.#requests.whenLinearizable();
    // A silent member makes the call slow. Marks that are set all that time would block each other for ever.
    const others = this.#whyNotHere() === undefined ? await this.#askOthers() : [];
    let reason = this.#whyNotHere() ?? whyNotItsTurn(others);
    this.#isBusy = reason === undefined;
    try {
      reason ??= whyNotItsTurn(await this.#askOthers());
      if (reason === undefined) await this.#defragment();
      else if (this.#logThrottle.passes(reason)) logger.log("info", "the automatic defragmentation waits", { reason });
    } finally {
      this.#isBusy = false;
    }
  }

  #whyNotHere(): string | undefined {
    const { options, storage } = this.#context;
    if (storage.stateMachine.alarms.corrupt) return "the alarm CORRUPT is active";
    if (storage.defragmentation.isRunning) return "an operator has started one";
    const [free] = freeSpaceOf(this.#ports.disk, [options.dataDir]);
    const needed = freeBytesNeeded(this.#facts);
    if (free === undefined || free.bytes >= needed) return undefined;
    return `it needs ${Math.ceil(needed / 1e8) * 100} MB of free space in ${options.dataDir}`;
  }

  async #defragment(): Promise<void> {
    const { clock, logger, storage } = this.#context;
    try {
      await storage.defragmentation.run();
      this.#cooldownEndMs = clock.nowMs() + cooldownMs.succeeded;
    } catch (error) {
      if (error instanceof InvariantError || error instanceof KvError) throw error;
      this.#cooldownEndMs = clock.nowMs() + cooldownMs.failed;
      logger.log("warn", "the automatic defragmentation has failed, and pauses for ten minutes", {
        error: errorText(error),
      });
    }
  }

  #askOthers(): Promise<OtherMember[]> {
    const { localId, membership } = this.#context;
    const others = membership.list().filter(({ id }) => id !== localId);
    return Promise.all(
      others.map(async (one) => ({ label: nameOrId(one), isVoter: !one.isLearner, report: await this.#call(one) })),
    );
  }

  async #call({ id, peerUrls }: MemberRecord): Promise<OtherMember["report"]> {
    const { clusterId, link, rpc } = this.#context;
    if (link.activeSince(id) === 0) return "silent";
    const result = await rpc.call(peerUrls, "space", { clusterId, id }, { workMs: rpc.deadlines.firstMs });
    if (result.kind === "answer") return result.value.space;
    return result.kind === "unimplemented" ? "unimplemented" : "silent";
  }

  async #endAlarm(): Promise<void> {
    const { logger, storage } = this.#context;
    const alarms = storage.stateMachine.alarms.list(AlarmType.NOSPACE);
    for (const alarm of alarms) {
      const body = encodeAlarmRequest({ ...alarm, action: AlarmAction.DEACTIVATE });
      await this.#requests.whenProposed(RequestKind.alarm, body, anonymous);
    }
    if (alarms.length > 0) logger.log("info", "ended the alarm NOSPACE, because all members have free space");
  }
}
