/** An export of a continuous backup has the applied index of its snapshot, and later revisions. This key of the bucket `quorate` says so. */
import { emptyBytes, type LogIndex, utf8Decode, utf8Encode } from "@quorate/base";

interface Table {
  get(key: Uint8Array): Uint8Array | undefined;
  put(key: Uint8Array, value: Uint8Array): void;
}

export interface ExportMark {
  readonly index: LogIndex;
  readonly snapshotRevision: number;
  readonly revision: number;
}

const key = utf8Encode("exported");

export function putExportMark(extension: Pick<Table, "put">, { index, snapshotRevision, revision }: ExportMark): void {
  extension.put(key, utf8Encode(`${index} ${snapshotRevision} ${revision}`));
}

/** The key stays in a cluster that was restored from the export. So it counts only with its applied index. */
export function exportMarkOf(extension: Pick<Table, "get">, index: LogIndex): ExportMark | undefined {
  const [at, snapshotRevision = 0, revision] = utf8Decode(extension.get(key) ?? emptyBytes)
    .split(" ")
    .map(Number);
  return at === index && revision !== undefined ? { index, snapshotRevision, revision } : undefined;
}
