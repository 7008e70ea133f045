/**
 * Keeps what a directory without a log has learned, in the file `member/witnesses`. Otherwise two empty members could
 * bootstrap a cluster at their next start, while the member with the data restarts. The file is removed when the member has
 * a log.
 */
import type { Disk } from "@quorate/base";
import type { StorageOptions } from "../options.ts";
import { readCheckedJson, writeCheckedJson } from "./checked-json.ts";
import { removeOwn } from "./removing.ts";

/** What an empty directory has learned. It is stored before the member acts on it. */
export interface WitnessFile {
  /** The peer URLs of the seed peers whose last answer has kept this directory from bootstrapping a cluster. */
  readonly witnesses: readonly (readonly string[])[];
  /** A seed peer has known another disk for this member. */
  readonly hasLostData: boolean;
}

export const witnessFilePath = (dataDir: string): string => `${dataDir}/member/witnesses`;

export const emptyWitnessFile: WitnessFile = { witnesses: [], hasLostData: false };

/** Reads the witness file. It is ignored after a change of `--initial-cluster-token`, which asks for another cluster. */
export function readWitnessFile({ dataDir, initialClusterToken }: StorageOptions, disk: Disk): WitnessFile {
  const stored = readCheckedJson(disk, witnessFilePath(dataDir)) as (WitnessFile & { token: string }) | undefined;
  if (stored === undefined || stored.token !== initialClusterToken) return emptyWitnessFile;
  return { witnesses: stored.witnesses, hasLostData: stored.hasLostData };
}

export async function writeWitnessFile(options: StorageOptions, disk: Disk, file: WitnessFile): Promise<void> {
  const { dataDir, initialClusterToken: token, unsafeNoFsync } = options;
  const path = witnessFilePath(dataDir);
  if (file.witnesses.length > 0 || file.hasLostData) {
    const isStored = JSON.stringify(readWitnessFile(options, disk)) === JSON.stringify(file);
    if (!isStored) await writeCheckedJson(disk, path, !unsafeNoFsync, () => ({ ...file, token }));
  } else if (disk.info(path) !== undefined) {
    removeOwn(disk, path);
    await disk.syncDirectory(`${dataDir}/member`);
  }
}
