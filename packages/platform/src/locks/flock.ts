/** Takes the lock that etcd takes: `flock(2)`. Node has no function for it, and each system needs another way. */
import * as fs from "node:fs";
import { DiskError } from "@quorate/base";
import { tryFlock } from "../libc.ts";

/** A lock, `busy` if another process has it, or `unavailable` if this system has no way to take it. */
export type Flock = { release(): void } | "busy" | "unavailable";

/** On macOS and the BSDs, this flag of `open` takes the lock. Node passes it on, but has no name for it. */
const O_EXLOCK = 0x20;
const systemsWithOpenFlag: readonly string[] = ["darwin", "freebsd", "netbsd", "openbsd"];

/**
 * Locks a file or a directory.
 *
 * @param descriptor the open `path`. The lock may last until the caller closes it, so nothing else should use it.
 * @throws DiskError
 */
export function flock(path: string, descriptor: number): Flock {
  return systemsWithOpenFlag.includes(process.platform) ? lockByOpening(path) : lockByCall(path, descriptor);
}

function openWithLock(path: string): Flock {
  try {
    const descriptor = fs.openSync(path, fs.constants.O_RDONLY | fs.constants.O_NONBLOCK | O_EXLOCK);
    return { release: () => fs.closeSync(descriptor) };
  } catch (cause) {
    const { code = "EIO" } = cause as NodeJS.ErrnoException;
    if (code === "EAGAIN") return "busy";
    if (code === "ENOTSUP") return "unavailable";
    throw new DiskError("lock", path, code, { cause });
  }
}

function lockByOpening(path: string): Flock {
  const lock = openWithLock(path);
  if (typeof lock === "string") return lock;
  // A file system may accept the flag and ignore it. Then a second attempt succeeds too.
  const second = openWithLock(path);
  if (second === "busy") return lock;
  if (second !== "unavailable") second.release();
  lock.release();
  return "unavailable";
}

function lockByCall(path: string, descriptor: number): Flock {
  const outcome = tryFlock(descriptor);
  if (outcome === "done") return { release: () => undefined };
  if (outcome === "unavailable") return outcome;
  if (outcome === "EAGAIN") return "busy";
  // A file system that refuses the call is mostly one of a network, where a socket would not keep out other machines.
  throw new DiskError("lock", path, outcome);
}
