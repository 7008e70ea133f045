/** `--rejoin` discards a directory that the cluster does not know, unless it holds the write of a client. */
import type { Entry } from "@quorate/raft";
import type { StateMachine } from "@quorate/state";
import type { MemberOptions, MemberPorts } from "../options.ts";
import { isClientEntry } from "./client-entries.ts";

/** @param unapplied the entries of the log that `machine` does not contain. */
export function holdsClientWrite({ auth, store, leases }: StateMachine, unapplied: readonly Entry[]): boolean {
  if (store.revision > 1 || leases.size > 0 || auth.revision > 1) return true;
  return unapplied.some(isClientEntry);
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
