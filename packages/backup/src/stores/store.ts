import type { StoreError } from "../errors.ts";

export type Chunks = AsyncIterable<Uint8Array> | Iterable<Uint8Array>;

/** Files in a folder or a bucket. Paths are relative, and "" is the top. Failures are `StoreError`s. */
export interface ObjectStore {
  /** As the user has named it. */
  readonly name: string;
  /** Yields the names of the files and folders in a folder, in any order. A missing folder is empty. */
  pages(folder: string): AsyncIterable<readonly string[]>;
  read(path: string): AsyncIterable<Uint8Array>;
  /** Changes when a mount or a rename puts another folder in its place. Empty while it is missing. A bucket has none. */
  identityOf?(folder: string): Promise<string>;
  /** Returns an error if the volume that should hold the files is not mounted. A bucket has none. */
  findUnmounted?(): StoreError | undefined;
  /** Call it before the first `write` to a folder. */
  makeFolder(folder: string): Promise<void>;
  /** The file appears complete and durable, or not at all. */
  write(path: string, content: Chunks): Promise<void>;
  /** A missing file is no error. A folder disappears with its last file. */
  remove(path: string): Promise<void>;
}

/** For a folder with few files. */
export async function namesIn(store: ObjectStore, folder: string): Promise<string[]> {
  const names: string[] = [];
  for await (const page of store.pages(folder)) names.push(...page);
  return names;
}

export async function concatChunks(chunks: Chunks): Promise<Buffer> {
  const parts: Uint8Array[] = [];
  for await (const chunk of chunks) parts.push(chunk);
  return Buffer.concat(parts);
}
