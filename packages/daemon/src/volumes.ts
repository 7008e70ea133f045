/**
 * Keeps an empty machine from starting without its volume.
 *
 * Suppose that m3 boots, and the disk with its data is missing. The mount point is then an empty folder of the root file
 * system. m3 would replace its own member, and store all keys in that folder, where the next mount hides them. So m3
 * waits while `/etc/fstab` names such a volume. A directory that has files is used in any case.
 */
import { isMainThread } from "node:worker_threads";
import type { ServerConfig } from "@quorate/config";
import { hasMemberFiles } from "@quorate/machine";
import { NodeDisk, unmountedVolumeOf } from "@quorate/platform";

/** After a mount over the working directory, relative paths would still lead into the hidden one. */
export function enterWorkingDirectory(): void {
  try {
    if (isMainThread) process.chdir(process.cwd());
  } catch {
    // A member with absolute paths needs no working directory.
  }
}

/** Returns why the machine must wait, for the operator. */
export function awaitedMountOf({ dataDir, walDir }: Pick<ServerConfig, "dataDir" | "walDir">): string | undefined {
  enterWorkingDirectory();
  if (hasMemberFiles(new NodeDisk(), dataDir)) return undefined;
  for (const directory of walDir === "" ? [dataDir] : [dataDir, walDir]) {
    const volume = unmountedVolumeOf(directory);
    if (volume === undefined) continue;
    const { mountPoint, lineNumber, entry } = volume;
    return (
      `The volume for ${directory} is not mounted: line ${lineNumber} of /etc/fstab is "${entry}". ` +
      `Mount ${mountPoint}. If that volume is gone for good, delete the line, and this machine goes on without its data.`
    );
  }
  return undefined;
}
