/** The files of a target that change. Each is a JSON object of numbers. */
import { BackupError, isMissingFile } from "../errors.ts";
import { concatChunks, type ObjectStore } from "../stores/store.ts";

export const settingsFile = "agent.json";
export const agesFile = "ages.json";
export const rowsFile = "rows.json";

export type Numbers = Readonly<Record<string, number>>;

/** The flags of the agent that has started last. */
export interface StoredSettings {
  /** The period by which agents prune. */
  readonly keepMs?: number;
  /** A shorter period that waits. */
  readonly nextKeepMs?: number;
  /** When an agent has asked for `nextKeepMs`. It only names the wait, and measures nothing. */
  readonly askedMs?: number;
  readonly intervalMs?: number;
  readonly snapshotIntervalMs?: number;
}

export class DamagedRecordError extends BackupError {}

function parseNumbers(text: string): Numbers | undefined {
  try {
    const record: unknown = JSON.parse(text, (_key, value: unknown) => (value === "forever" ? Infinity : value));
    if (typeof record !== "object" || record === null) return undefined;
    return Object.values(record).every((value) => typeof value === "number" && value >= 0)
      ? (record as Numbers)
      : undefined;
  } catch {
    return undefined;
  }
}

/** A missing file is empty. @throws DamagedRecordError, StoreError */
export async function readRecord(store: ObjectStore, file: string): Promise<Numbers> {
  const text = await concatChunks(store.read(file)).then(String, (error: unknown) => {
    if (isMissingFile(error)) return "{}";
    throw error;
  });
  const record = parseNumbers(text.trim());
  if (record !== undefined) return record;
  throw new DamagedRecordError(
    `${file} in ${store.name} is damaged`,
    "Start the agent with --keep, to write it again.",
  );
}

/** For a reader that can do without the record. */
export function emptyIfDamaged(error: unknown): Numbers {
  if (error instanceof DamagedRecordError) return {};
  throw error;
}

export function writeRecord(store: ObjectStore, file: string, record: Numbers | StoredSettings): Promise<void> {
  const text = JSON.stringify(record, (_key, value: unknown) => (value === Infinity ? "forever" : value));
  return store.write(file, [Buffer.from(`${text}\n`)]);
}
