/** Checks the file of `quorate init --from` before any machine changes. */
import { checkDatabase } from "@quorate/backend";
import { CorruptError } from "@quorate/base";
import {
  type BackupContent,
  clockRevision,
  inspectBackup,
  restoredRevisionMax,
  RestoreError,
  type RestorePorts,
  revisionGap,
  verifyBackup,
} from "@quorate/datadir";
import type { InitBackup } from "@quorate/machine";

export interface OpenedBackup extends InitBackup {
  readonly content: BackupContent;
  /** If false, an earlier restore may have reached a higher revision. */
  readonly isByClock: boolean;
  close(): void;
}

/** @throws RestoreError, CorruptError, DiskError */
export async function openInitBackup(path: string, skipsChecksum: boolean, ports: RestorePorts): Promise<OpenedBackup> {
  if (!skipsChecksum) verifyBackup(path, ports);
  const [problem] = checkDatabase(ports.disk, path);
  if (problem !== undefined) throw new CorruptError(path, problem.message);
  const content = await inspectBackup(path, ports);
  const byClock = clockRevision(content.revision, ports.clock.wallMs());
  const revision = byClock ?? content.revision + revisionGap;
  if (revision > restoredRevisionMax) throw new RestoreError(`the revision ${content.revision} cannot rise further`);
  const file = ports.disk.open(path, "read");
  const bump = revision - content.revision;
  return {
    file,
    bump,
    content,
    isByClock: byClock !== undefined,
    sha256: () => ports.sha256(),
    close: () => file.close(),
  };
}
