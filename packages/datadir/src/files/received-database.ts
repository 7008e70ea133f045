import { decodeAlarmMember, leasepb } from "@quorate/api";
import { copyBytes, CorruptError, CorruptRowError, type LogIndex, type Steps } from "@quorate/base";
import { IndexBuilder, MvccStore } from "@quorate/mvcc";
import type { Snapshot } from "@quorate/raft";
import { AppliedState, eachRow, type MemberRecord, parseMemberJson, StateMachine, type Tables } from "@quorate/state";
import type { Snapshotter } from "@quorate/wal";
import type { StorageOptions, StoragePorts } from "../options.ts";
import { clusterFault, memberBytesMax, snapshotMembersMax } from "../records/membership-entries.ts";
import {
  adoptSnapshot,
  machineOptionsOf,
  openState,
  readerFor,
  readOnlyTablesOf,
  rowsOf,
  type Scan,
  type State,
  type StorageEvents,
  tablesOf,
} from "./database.ts";
import { openOffline } from "./offline.ts";
import { finishOwn } from "./removing.ts";

/** The path of a member's database, and what is needed to open it. */
export interface DatabaseFiles {
  readonly options: StorageOptions;
  readonly ports: StoragePorts;
  readonly snapshotter: Snapshotter;
  readonly databasePath: string;
  readonly events: () => StorageEvents;
}

/** Limits for a received database. One with more rows would exhaust the memory at each start. */
const rowsMax = { leases: 15_000_000, removedMembers: 1_000_000, alarms: 2_000_000 } as const;

/** Decodes the leases and alarms without keeping them. A forged database can have more than fit into memory. */
function* checkLeasesAndAlarms({ lease, alarm, members_removed: removed }: Tables): Steps<void> {
  let leases = 0;
  yield* eachRow(lease, (_key, row) => {
    leasepb.decodeLease(row);
    return ++leases <= rowsMax.leases;
  });
  let alarms = 0;
  yield* eachRow(alarm, (key) => {
    decodeAlarmMember(copyBytes(key));
    return ++alarms <= rowsMax.alarms;
  });
  let removedMembers = 0;
  yield* eachRow(removed, () => ++removedMembers <= rowsMax.removedMembers);
  for (const [name, count] of Object.entries({ leases, alarms, removedMembers })) {
    if (count > rowsMax[name as keyof typeof rowsMax])
      throw new CorruptError("the received database", `too many ${name}`);
  }
}

/** Returns the members, but at most one more than a cluster can have. */
function* membersOf({ members }: Tables): Steps<MemberRecord[]> {
  const found: MemberRecord[] = [];
  yield* eachRow(members, (_key, row) => {
    if (row.length > 2 * memberBytesMax) throw new CorruptRowError("members", "a member is too large");
    return found.push(parseMemberJson(row).record) <= snapshotMembersMax;
  });
  return found;
}

/**
 * Checks that a received file is a complete database, not newer than its snapshot, and that this member can use it. Raft
 * replaces its log before the database is opened. So after a wrong one, the member could not start any more.
 *
 * @returns the revision of the database, and what `openReceivedDatabase` would have to read again.
 * @throws Error that tells what is wrong.
 */
export async function checkReceivedDatabase(
  path: string,
  index: LogIndex,
  options: StorageOptions,
  ports: StoragePorts,
): Promise<{ readonly revision: number; readonly scan: Scan }> {
  const builder = new IndexBuilder();
  await using backend = await openOffline(path, true, ports, { isFlat: true, firstReader: readerFor(builder) });
  const tables = readOnlyTablesOf(backend);
  const store = new MvccStore(rowsOf(backend), tables.meta, { logger: ports.logger });
  const { appliedState, membership } = new StateMachine(tables, store, machineOptionsOf(options, backend, ports.clock));
  const applied = appliedState.index;
  if (applied <= 0 || applied > index) {
    throw new CorruptError(path, `the received database contains entries up to ${applied}, but its snapshot ${index}`);
  }
  const members = await ports.scheduler.peers.run(membersOf(tables));
  const fault = clusterFault({ members, clusterVersion: membership.clusterVersion });
  if (fault !== undefined) throw new CorruptError(path, `the received database cannot be used: ${fault}`);
  await ports.scheduler.peers.run(checkLeasesAndAlarms(tables));
  return { revision: builder.checkedRevision(tables.meta), scan: { builder, checked: backend.checked } };
}

/** @throws CorruptError */
async function appliedIndexOf(path: string, ports: StoragePorts): Promise<LogIndex> {
  await using backend = await openOffline(path, true, ports);
  return new AppliedState(readOnlyTablesOf(backend).meta).index;
}

/**
 * Writes the index of the snapshot into its database if the database has a lower one. After the database got its final
 * name, a start would refuse a lower index.
 */
async function completeIndex(path: string, { index, term }: Snapshot["metadata"], ports: StoragePorts): Promise<void> {
  if ((await appliedIndexOf(path, ports)) >= index) return;
  const backend = await openOffline(path, false, ports);
  try {
    const applied = new AppliedState(tablesOf(backend).meta);
    applied.advance(index, term);
    applied.write();
    await backend.commit();
  } finally {
    await backend.close();
  }
}

/**
 * Renames the database that was received with `snapshot` to the name of the current one, and opens it. The current
 * database must not be written any more.
 *
 * @param checkStopped called between the steps. An exception from it ends the work.
 * @returns undefined if no database was received with the snapshot.
 */
export async function openReceivedDatabase(
  { options, ports, snapshotter, databasePath, events }: DatabaseFiles,
  { data, metadata }: Snapshot,
  checkStopped: () => void = () => undefined,
  scan?: Scan,
): Promise<State | undefined> {
  const received = snapshotter.findDb(metadata.index);
  if (received === undefined) return undefined;
  await completeIndex(received, metadata, ports);
  finishOwn(ports.disk, received, databasePath);
  await ports.disk.syncDirectory(snapshotter.directory);
  checkStopped();
  const state = await openState(options, ports, databasePath, events, scan);
  try {
    const { index, term, confState } = metadata;
    await adoptSnapshot(state.stateMachine, ports.scheduler, data, index, term, confState);
  } catch (error) {
    await state.backend.close();
    throw error;
  }
  return state;
}
