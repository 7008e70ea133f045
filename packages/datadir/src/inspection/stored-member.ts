/** Finds the name and the peer URLs of a stopped member, also in damaged files. It changes nothing. */
import { decodeMetadata } from "@quorate/api";
import { BackendLockedError } from "@quorate/backend";
import { type Disk, InvariantError, type MemberId, runAtOnce, silentLogger } from "@quorate/base";
import { AppliedState, decodeV2Store, type MemberRecord, ClusterMembership } from "@quorate/state";
import { readMetadata, readWal, Snapshotter } from "@quorate/wal";
import { readOnlyTablesOf } from "../files/database.ts";
import { loggedMembers } from "../files/logged-state.ts";
import { readRemovalMarker } from "../files/removal-marker.ts";
import { type OfflinePorts, openOffline } from "../files/offline.ts";
import { pathsOf } from "../files/opening.ts";
import type { StorageOptions } from "../options.ts";
import { memberIdOfDirectory } from "./holders.ts";
import { inspectDirectory } from "./inspection.ts";

export interface StoredMember {
  /** Empty if the member has not published it yet. */
  readonly name: string;
  readonly peerUrls: readonly string[];
  /** The peer URLs of the other members. */
  readonly otherUrls: readonly string[];
  readonly otherNames: readonly string[];
}

/** The start that follows reports the damage. */
async function unlessDamaged<T>(read: () => T | Promise<T>): Promise<T | undefined> {
  try {
    return await read();
  } catch (error) {
    if (error instanceof InvariantError || error instanceof BackendLockedError) throw error;
    return undefined;
  }
}

/** Returns the members after the entries that the database lacks. If these remove `ownId`, returns those before. */
async function membersIn(
  databasePath: string,
  walDir: string,
  ownId: MemberId | undefined,
  ports: OfflinePorts,
): Promise<readonly MemberRecord[]> {
  await using backend = await openOffline(databasePath, true, ports);
  const tables = readOnlyTablesOf(backend);
  const membership = new ClusterMembership(tables, Number.POSITIVE_INFINITY);
  runAtOnce(membership.load());
  const appliedState = new AppliedState(tables.meta);
  if (appliedState.confState !== undefined) membership.adoptConfState(appliedState.confState);
  const { index, term } = appliedState;
  const rest = await unlessDamaged(() => readWal(ports.disk, walDir, { index, term }));
  const logged = rest && loggedMembers(rest, { membership, appliedState });
  return logged?.some(({ id }) => id === ownId) === true ? logged : membership.list();
}

function among(members: readonly MemberRecord[] | undefined, id: MemberId | undefined): StoredMember | undefined {
  const own = members?.find((member) => member.id === id);
  const others = members?.filter((member) => member !== own) ?? [];
  const [otherUrls, otherNames] = [others.flatMap(({ peerUrls }) => peerUrls), others.map(({ name }) => name)];
  return own && { name: own.name, peerUrls: own.peerUrls, otherUrls, otherNames };
}

/** Returns the ID at the head of the log, if that can be read. */
export const loggedMemberId = (
  directories: Pick<StorageOptions, "dataDir" | "walDir">,
  disk: Disk,
): Promise<MemberId | undefined> =>
  unlessDamaged(() => decodeMetadata(readMetadata(disk, pathsOf(directories).walDir)).nodeId);

/**
 * Asks the database with the end of the log, and if they do not tell, the whole log and the newest Raft snapshot.
 *
 * @returns undefined if no file tells. @throws BackendLockedError if `lockWaitMs` is set, and the member runs.
 */
export async function storedMember(
  directories: Pick<StorageOptions, "dataDir" | "walDir">,
  given: Omit<OfflinePorts, "logger">,
): Promise<StoredMember | undefined> {
  const { disk } = given;
  const ports = { ...given, logger: silentLogger };
  const { walDir, snapDir, databasePath } = pathsOf(directories);
  const logged = await loggedMemberId(directories, disk);
  const applied = among(await unlessDamaged(() => membersIn(databasePath, walDir, logged, ports)), logged);
  if (applied?.name) return applied;
  // The lists of a removed member no longer have it.
  const ended = await unlessDamaged(() => readRemovalMarker(disk, directories.dataDir));
  if (ended?.own !== undefined) return { ...ended.own, otherUrls: ended.seedPeers, otherNames: [] };
  const inspection = await unlessDamaged(() => inspectDirectory(directories.dataDir, walDir, ports));
  const id = logged ?? (inspection && memberIdOfDirectory(inspection));
  const replayed = among(inspection?.members, id);
  if (replayed?.name) return replayed;
  const inSnapshot = await unlessDamaged(() => {
    const snapshot = new Snapshotter(disk, snapDir).newestWhole();
    return among(snapshot && decodeV2Store(snapshot.data)?.members, id);
  });
  return inSnapshot ?? replayed ?? applied;
}
