import type { FileLock } from "./ports.ts";

/** A file or directory of a fake disk. */
export interface Lockable {
  /** The holder of the advisory lock. */
  holder: object | undefined;
}

/** Locks a file of a fake disk for `holder`. Returns undefined if it is already locked. */
export function takeLock(node: Lockable, holder: object = {}): FileLock | undefined {
  if (node.holder !== undefined) return undefined;
  node.holder = holder;
  return {
    release: () => {
      if (node.holder === holder) node.holder = undefined;
    },
  };
}
