/** `--rejoin` discards a directory that the cluster does not know, unless it holds the write of a client. */
import { type Entry, EntryType } from "@quorate/raft";
import { parseRaftRequest, RequestKind, type StateMachine } from "@quorate/state";
import type { MemberOptions, MemberPorts } from "../options.ts";

/** The requests that members write by themselves. */
const ownKinds: ReadonlySet<number> = new Set([
  RequestKind.none,
  RequestKind.v2,
  RequestKind.range,
  RequestKind.clusterVersionSet,
  RequestKind.clusterMemberAttrSet,
]);

/** @param unapplied the entries of the log that `machine` does not contain. */
export function holdsClientWrite({ auth, store, leases }: StateMachine, unapplied: readonly Entry[]): boolean {
  if (store.revision > 1 || leases.size > 0 || auth.revision > 1) return true;
  return unapplied.some(({ type, data }) => type === EntryType.normal && !ownKinds.has(parseRaftRequest(data).kind));
}

/** Removes the files of a member. A start after a crash in between finds all of them, or at most the log. */
export async function discardDirectory(
  { dataDir, walDir }: MemberOptions,
  { disk, logger }: MemberPorts,
): Promise<void> {
  logger.log("warn", "--rejoin: discarding the data directory, which holds no write of a client", {
    "data-dir": dataDir,
  });
  const discarded = `${dataDir}/member.discarded`;
  disk.removeTree(discarded);
  disk.rename(`${dataDir}/member`, discarded);
  await disk.syncDirectory(dataDir);
  disk.removeTree(discarded);
  if (walDir === undefined || disk.info(walDir) === undefined) return;
  for (const name of disk.list(walDir)) if (/\.(wal|tmp|broken)$/.test(name)) disk.remove(`${walDir}/${name}`);
  await disk.syncDirectory(walDir);
}
