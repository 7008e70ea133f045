/** Work that a server does regularly by itself: automatic compaction, and the comparison of data between members. */
import { AlarmAction, AlarmType, encodeAlarmRequest, encodeCompactionRequest } from "@quorate/api";
import { type Clock, errorText, type Logger, type MemberId, TaskGroup } from "@quorate/base";
import { adviseSelf, BootError, type Storage } from "@quorate/datadir";
import { anonymous, RequestKind } from "@quorate/state";
import type { Member } from "@quorate/member";
import type { DialSettings } from "@quorate/peer";
import type { ServerConfig } from "@quorate/config";
import { type CompactionHost, startAutoCompaction } from "./auto-compaction.ts";
import {
  type CheckedCluster,
  checkPresentData,
  CompactionCheck,
  corruptionAdvice,
  findDifferentPeers,
} from "./corruption-check.ts";
import type { KeysHash } from "./hash-decisions.ts";
import { fetchPeerHashes, type HashSource } from "./peer-hashes.ts";

const mebibyte = 1024 * 1024;

async function hashOf(storage: Storage, revision: number): Promise<KeysHash> {
  const { hashRevision, ...result } = await storage.hashKv(revision);
  return { ...result, revision: hashRevision };
}

function hashSource(storage: Storage, logger: Logger, dial: DialSettings): HashSource {
  const { memberId, clusterId } = storage;
  return { memberId, clusterId, logger, dial, members: () => storage.stateMachine.membership.list() };
}

/**
 * Compares the data with other members before the start.
 *
 * @throws BootError if they differ.
 */
export async function checkInitialData(storage: Storage, logger: Logger, dial: DialSettings): Promise<void> {
  const source = hashSource(storage, logger, dial);
  logger.log("info", "starting initial corruption check");
  const different = await findDifferentPeers({
    memberId: storage.memberId,
    logger,
    hash: async (revision) => await hashOf(storage, revision),
    peerHashes: async (revision) => await fetchPeerHashes(source, revision),
  });
  if (different.length > 0) {
    throw new BootError(
      "found data inconsistency with peers (InitialCorruptCheck); this member may hold the only copy of a write; " +
        `if the other members agree with each other, ${adviseSelf(storage.options, "move-away", "rejoin")}`,
    );
  }
  logger.log("info", "initial corruption checking passed; no corruption");
}

/** Defragments the database before the start if this frees at least `thresholdMebibytes`. 0: never. */
export async function defragmentAtStart(storage: Storage, logger: Logger, thresholdMebibytes: number): Promise<void> {
  if (thresholdMebibytes === 0) return;
  const free = storage.backend.size() - storage.backend.sizeInUse();
  if (free >= thresholdMebibytes * mebibyte) {
    await storage.defragmentation.run();
    return;
  }
  logger.log("info", "Skipping defragmentation", {
    "freeable-bytes": free,
    "bootstrap-defrag-threshold-bytes": thresholdMebibytes * mebibyte,
  });
}

/** Starts the regular work that the configuration asks for. */
export function startBackgroundJobs(
  member: Member,
  config: ServerConfig,
  { clock, logger, dial }: { readonly clock: Clock; readonly logger: Logger; readonly dial: DialSettings },
): TaskGroup {
  const warn = (name: string, error: unknown): void => {
    if (!tasks.isStopped) logger.log("warn", `${name} failed`, { error: errorText(error) });
  };
  // The checks report their failures under their own names.
  const tasks = new TaskGroup(clock, (error) => warn("the automatic compaction", error));
  const checkAsLeader = (name: string, intervalMs: number, check: () => Promise<void>): void =>
    tasks.repeat(intervalMs, async () => {
      if (member.isLeader) await check().catch((error: unknown) => warn(name, error));
    });
  const host: CompactionHost = {
    clock,
    logger,
    get isLeader() {
      return member.isLeader;
    },
    get revision() {
      return member.stateMachine.store.revision;
    },
    compact: async (revision) => {
      await member.whenProposed(RequestKind.compaction, encodeCompactionRequest({ revision }), anonymous);
    },
  };
  startAutoCompaction(tasks, host, config.autoCompaction);
  const cluster = new MemberCluster(member, logger, dial);
  const { corruptCheckTimeMs, compactHashCheckTimeMs, featureGates } = config;
  if (corruptCheckTimeMs > 0)
    checkAsLeader("the corruption check", corruptCheckTimeMs, () => checkPresentData(cluster));
  if (featureGates.CompactHashCheck) {
    const compactions = new CompactionCheck(cluster);
    checkAsLeader("the compact hash check", compactHashCheckTimeMs, () => compactions.check());
  }
  return tasks;
}

/** Gives the corruption checks access to a running member. */
class MemberCluster implements CheckedCluster {
  readonly advice: string;
  readonly logger: Logger;
  readonly #member: Member;
  readonly #source: HashSource;

  constructor(member: Member, logger: Logger, dial: DialSettings) {
    this.#member = member;
    this.logger = logger;
    this.advice = `${corruptionAdvice(member.options)} Then run 'quoratectl alarm disarm'.`;
    this.#source = hashSource(member.storage, logger, dial);
  }

  get memberId(): MemberId {
    return this.#member.id;
  }

  get storeRevision(): number {
    return this.#member.stateMachine.store.revision;
  }

  isJump(revision: number): boolean {
    return this.#member.stateMachine.store.isJump(revision);
  }

  get compactionHashes(): readonly KeysHash[] {
    return this.#member.stateMachine.store.compactionHashes;
  }

  async hash(revision: number): Promise<KeysHash> {
    return await hashOf(this.#member.storage, revision);
  }

  async peerHashes(revision: number): ReturnType<CheckedCluster["peerHashes"]> {
    return await fetchPeerHashes(this.#source, revision);
  }

  async whenLinearizable(): Promise<void> {
    await this.#member.whenLinearizable();
  }

  async raiseAlarm(memberId: MemberId): Promise<void> {
    const active = this.#member.stateMachine.alarms.list(AlarmType.CORRUPT);
    if (active.some((alarm) => alarm.memberId === memberId)) return;
    const body = encodeAlarmRequest({ action: AlarmAction.ACTIVATE, memberId, alarm: AlarmType.CORRUPT });
    await this.#member.whenProposed(RequestKind.alarm, body, anonymous);
  }
}
