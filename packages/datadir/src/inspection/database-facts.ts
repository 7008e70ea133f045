/** Reads what a database or a backup holds, without its keys. */
import type { AlarmMember } from "@quorate/api";
import type { Backend } from "@quorate/backend";
import { type LogIndex, type MemberId, runAtOnce, type Term } from "@quorate/base";
import { IndexBuilder, storedCompactRevision, type ExportMark, exportMarkOf } from "@quorate/mvcc";
import type { ConfState } from "@quorate/raft";
import {
  Alarms,
  AppliedState,
  Lineage,
  type MemberRecord,
  ClusterMembership,
  ExtensionState,
  type ExtensionTable,
  type Span,
  storedStamp,
} from "@quorate/state";
import { newestRevision, readerFor, readOnlyTablesOf } from "../files/database.ts";
import { type Incarnation, publishedDisk } from "../files/identity-file.ts";
import { type OfflinePorts, openOffline } from "../files/offline.ts";
import { originOf, extensionTableOf } from "../files/extension-bucket.ts";
import { hasWrittenRows } from "../files/pairing.ts";
import { whyTooNew } from "../files/restore.ts";
import { forcedKey } from "../records/row-keys.ts";
import { type Profile, profileOf } from "../records/profiles.ts";

export interface DatabaseFacts {
  /** The last entry that it contains. */
  readonly index: LogIndex;
  readonly term: Term;
  readonly revision: number;
  /** It has keys, leases, users or roles. */
  readonly hasWrites: boolean;
  readonly members: readonly MemberRecord[];
  readonly confState: ConfState;
  readonly removed: readonly MemberId[];
  readonly alarms: readonly AlarmMember[];
  /** Why this release cannot serve it. */
  readonly whyTooNew?: string | undefined;
  readonly bytes: number;
  readonly usedBytes: number;
  /** Undefined unless Quorate has applied the last entry. */
  readonly extension: ExtensionFacts | undefined;
  readonly exported?: ExportMark | undefined;
  /** For a restored backup that has applied no entry yet: the lineage with which its member starts. */
  readonly restoredSpans?: readonly Span[];
}

interface ExtensionFacts {
  readonly clusterId: bigint;
  readonly spans: readonly Span[];
  readonly disks: ReadonlyMap<MemberId, Incarnation | undefined>;
  readonly profiles: ReadonlyMap<MemberId, Profile | undefined>;
  /** The members that `--force-new-cluster` has removed. */
  readonly forcedOut: readonly MemberId[];
}

function extensionFactsOf(
  table: ExtensionTable,
  { index, term }: AppliedState,
  membership: ClusterMembership,
): ExtensionFacts | undefined {
  const stamp = storedStamp(table);
  if (stamp === undefined) return undefined;
  const { clusterId, revision } = stamp;
  const extension = new ExtensionState(() => false);
  if (!extension.open(table, clusterId, { index, term, revision })) return undefined;
  return {
    clusterId,
    spans: extension.lineage.spans,
    disks: new Map(membership.list().map(({ id }) => [id, publishedDisk({ extension }, id)])),
    profiles: new Map(membership.list().map(({ id }) => [id, profileOf({ extension }, id)])),
    forcedOut: membership.removed().filter((id) => extension.get(forcedKey(id)) !== undefined),
  };
}

function restoredSpansOf(backend: Backend, index: LogIndex, compactRevision: number): readonly Span[] {
  const revision = Math.max(newestRevision(backend), compactRevision);
  const lineage = new Lineage();
  lineage.beginRestored(index, originOf(backend, { revision, compactRevision }));
  return lineage.spans;
}

/** Checks every page, and every key as a start does. @throws CorruptError, DiskError, BackendLockedError. */
export async function readDatabaseFacts(ports: OfflinePorts, path: string): Promise<DatabaseFacts> {
  await using backend = await openOffline(path, true, ports, {
    isFlat: true,
    firstReader: readerFor(new IndexBuilder()),
  });
  const tables = readOnlyTablesOf(backend);
  const membership = new ClusterMembership(tables, 1);
  const alarms = new Alarms(tables.alarm);
  for (const steps of [membership.load(), alarms.load()]) runAtOnce(steps);
  const applied = new AppliedState(tables.meta);
  if (applied.confState !== undefined) membership.adoptConfState(applied.confState);
  const revision = newestRevision(backend);
  // A restore writes one entry for each member.
  const isRestored = applied.term === 1 && applied.index === membership.list().length;
  return {
    index: applied.index,
    term: applied.term,
    revision,
    hasWrites: hasWrittenRows(backend),
    members: membership.list(),
    confState: membership.confState(),
    removed: membership.removed(),
    alarms: alarms.list(),
    whyTooNew: whyTooNew(tables),
    bytes: backend.size(),
    usedBytes: backend.sizeInUse(),
    exported: exportMarkOf(extensionTableOf(backend), applied.index),
    extension: extensionFactsOf(extensionTableOf(backend), applied, membership),
    ...(isRestored && { restoredSpans: restoredSpansOf(backend, applied.index, storedCompactRevision(tables.meta)) }),
  };
}
