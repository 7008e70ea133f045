/**
 * Implements the `Disk` port with `node:fs`. Reads and writes use the page cache and run in the event loop. Fsyncs run
 * in Node's threads.
 */
import * as fs from "node:fs";
import { performance } from "node:perf_hooks";
import { setImmediate } from "node:timers/promises";
import { crc32c } from "node:zlib";
import {
  type Disk,
  DiskError,
  type DiskFile,
  type DiskOperation,
  type FileInfo,
  type FileLock,
  type OpenMode,
  useNativeCrc32c,
} from "@quorate/base";
import { fsyncDirectory } from "./directory-sync.ts";
import { diskError } from "./disk-error.ts";
import { fileIdentityOf, overlayType } from "./file-identity.ts";
import { fallocate } from "./libc.ts";
import { onBytesPassed } from "./passing-bytes.ts";
import { lockPath } from "./locks/lock.ts";
import { isLockSocket, onRenamed } from "./locks/sockets.ts";
import { isRootOfHost } from "./process-facts.ts";
import { RunningOperations } from "./running-operations.ts";
import { makeDirectories } from "./small-files.ts";
import { finishReplacing, isReplacedName, renameOnWindows } from "./windows-files.ts";

declare module "node:zlib" {
  /** The types of Node lack it. */
  function crc32c(data: Uint8Array, value: number): number;
}

// Each program that checks much data reads it from a disk.
useNativeCrc32c(crc32c);

/** Linux accepts at most this many buffers in one `writev`. */
const partsPerWriteMax = 1024;
const zeroChunkBytes = 1024 * 1024;
/** Zeros get an fsync after this many bytes. Otherwise the first one after that would wait for all of them. */
const zeroSyncBytes = 4 * 1024 * 1024;
/** Space is reserved in steps, because tmpfs takes as long for that as for a write. */
const reservedBytesPerTurn = 8 * 1024 * 1024;

/** ext4 keeps 5% of its blocks for root, and does not report them as available. An overlay is often on ext4. */
const typesWithReserve: readonly number[] = [0xef53, overlayType];

const { O_CREAT, O_EXCL, O_RDONLY, O_RDWR } = fs.constants;
const openFlags: Readonly<Record<OpenMode, number>> = {
  read: O_RDONLY,
  write: O_RDWR,
  create: O_RDWR | O_CREAT,
  createNew: O_RDWR | O_CREAT | O_EXCL,
};

const isWindows = (): boolean => process.platform === "win32";

/** Runs a function of `node:fs` and converts its errors. */
function run<T>(operation: string, path: string, body: () => T): T {
  try {
    return body();
  } catch (error) {
    throw diskError(operation, path, error);
  }
}

export class NodeDisk implements Disk {
  readonly #open: Set<number> = new Set();
  readonly #running: RunningOperations = new RunningOperations();
  /** Called once if this system has no `flock`, so that locks keep out Quorate but not etcd. */
  onNoFlock: (() => void) | undefined;

  constructor(onNoFlock?: () => void) {
    this.onNoFlock = onNoFlock;
  }

  open(path: string, how: OpenMode, mode = 0o600): DiskFile {
    if (isWindows()) run("open", path, () => finishReplacing(path));
    return new NodeFile(
      path,
      run("open", path, () => fs.openSync(path, openFlags[how], mode)),
      this.#running,
      this.#open,
    );
  }

  /** Whether files are open, and none of them has a name any more. */
  protected holdsOnlyDeletedFiles(): boolean {
    try {
      return this.#open.size > 0 && [...this.#open].every((descriptor) => fs.fstatSync(descriptor).nlink === 0);
    } catch {
      // The volume is gone, so its files hold nothing.
      return false;
    }
  }

  info(path: string): FileInfo | undefined {
    let found: fs.Stats | undefined;
    try {
      if (isWindows()) finishReplacing(path);
      found = fs.statSync(path, { throwIfNoEntry: false });
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code === "ENOTDIR") return undefined;
      throw diskError("stat", path, error);
    }
    if (found === undefined) return undefined;
    const kind = found.isFile() ? "file" : found.isDirectory() ? "directory" : "other";
    return { kind, size: found.size, mode: found.mode & 0o7777, modifiedMs: found.mtimeMs };
  }

  fileIdentity(path: string): string | undefined {
    return run("stat", path, () => fileIdentityOf(path));
  }

  freeBytes(path: string): number | undefined {
    const stats = run("statfs", path, () => fs.statfsSync(path));
    // ramfs, tmpfs without a limit and some file systems of FUSE report no size.
    if (stats.blocks === 0) return undefined;
    const blocks = typesWithReserve.includes(stats.type) && isRootOfHost() ? stats.bfree : stats.bavail;
    // Blocks are counted in `frsize`. `bsize` can be much larger, as on virtiofs.
    return blocks * stats.frsize;
  }

  oldestOperation(): DiskOperation | undefined {
    return this.#running.oldest;
  }

  blockedMs(): number {
    return this.#running.blockedMs;
  }

  list(path: string): string[] {
    const names = run("list", path, () => fs.readdirSync(path));
    return names.filter((name) => !isLockSocket(name) && !(isWindows() && isReplacedName(name))).sort();
  }

  makeDirectory(path: string, mode = 0o700): void {
    run("makeDirectory", path, () => makeDirectories(path, mode));
  }

  rename(from: string, to: string): void {
    run("rename", from, () => (isWindows() ? renameOnWindows(from, to) : fs.renameSync(from, to)));
    onRenamed(from, to);
  }

  remove(path: string): void {
    try {
      fs.unlinkSync(path);
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== "ENOENT") throw diskError("remove", path, error);
    }
  }

  removeLarge(path: string): Promise<void> {
    return new Promise((resolve, reject) => {
      fs.unlink(path, (error) => {
        if (error === null || error.code === "ENOENT") resolve();
        else reject(diskError("remove", path, error));
      });
    });
  }

  removeTree(path: string): void {
    run("removeTree", path, () => fs.rmSync(path, { recursive: true, force: true }));
  }

  async syncDirectory(path: string): Promise<void> {
    const end = this.#running.begin("sync", path);
    try {
      await fsyncDirectory(path);
    } finally {
      end();
    }
  }

  lock(file: DiskFile): Promise<FileLock | undefined> {
    if (!(file instanceof NodeFile)) return Promise.reject(new DiskError("lock", file.path, "EINVAL"));
    return file.lock((descriptor) => this.#lock(file.path, descriptor));
  }

  async lockDirectory(path: string): Promise<FileLock | undefined> {
    const descriptor = run("lock", path, () => fs.openSync(path, O_RDONLY));
    return await this.#lock(path, descriptor);
  }

  async #lock(path: string, descriptor: number): Promise<FileLock | undefined> {
    try {
      return await lockPath(path, descriptor, () => {
        this.onNoFlock?.();
        this.onNoFlock = undefined;
      });
    } catch (error) {
      throw diskError("lock", path, error);
    }
  }
}

class NodeFile implements DiskFile {
  readonly path: string;
  /** -1 after `close`. */
  #descriptor: number;
  #lock: FileLock | undefined;
  readonly #running: RunningOperations;
  /** The descriptors of all open files of the disk. */
  readonly #open: Set<number>;
  /** The last read in the background. They run one by one, so that threads remain for the fsyncs of the WAL. */
  #reading: Promise<unknown> = Promise.resolve();

  constructor(path: string, descriptor: number, running: RunningOperations, open: Set<number>) {
    this.#open = open.add(descriptor);
    this.#running = running;
    this.path = path;
    this.#descriptor = descriptor;
  }

  #use(operation: string): number {
    if (this.#descriptor < 0) throw new DiskError(operation, this.path, "EBADF");
    return this.#descriptor;
  }

  size(): number {
    const descriptor = this.#use("size");
    return run("size", this.path, () => fs.fstatSync(descriptor)).size;
  }

  readAt(target: Uint8Array, position: number): number {
    const descriptor = this.#use("read");
    const startedMs = performance.now();
    try {
      let done = 0;
      while (done < target.length) {
        const count = fs.readSync(descriptor, target, done, target.length - done, position + done);
        if (count === 0) break;
        done += count;
      }
      return done;
    } catch (error) {
      throw diskError("read", this.path, error);
    } finally {
      this.#running.blockedMs += performance.now() - startedMs;
    }
  }

  onBytesPassed(bytes: number): void {
    onBytesPassed(bytes);
  }

  readInBackground(target: Uint8Array, position: number): Promise<number> {
    const read = this.#reading.then(async () => {
      let done = 0;
      while (done < target.length) {
        const count = await this.#readSome(target.subarray(done), position + done);
        if (count === 0) break;
        done += count;
      }
      return done;
    });
    this.#reading = read.catch(() => undefined);
    return read;
  }

  #readSome(target: Uint8Array, position: number): Promise<number> {
    return new Promise((resolve, reject) => {
      fs.read(this.#use("read"), target, 0, target.length, position, (error, count) => {
        // After `close`, the descriptor may have belonged to another file.
        if (this.#descriptor < 0) reject(new DiskError("read", this.path, "EBADF"));
        else if (error === null) resolve(count);
        else reject(diskError("read", this.path, error));
      });
    });
  }

  writeAt(bytes: Uint8Array, position: number): void {
    const descriptor = this.#use("write");
    const startedMs = performance.now();
    try {
      let done = 0;
      while (done < bytes.length) {
        done += fs.writeSync(descriptor, bytes, done, bytes.length - done, position + done);
      }
    } catch (error) {
      throw diskError("write", this.path, error);
    } finally {
      this.#running.blockedMs += performance.now() - startedMs;
    }
  }

  async writeAllAt(parts: readonly Uint8Array[], position: number): Promise<void> {
    let at = position;
    for (let from = 0; from < parts.length; from += partsPerWriteMax) {
      const group = parts.length <= partsPerWriteMax ? parts : parts.slice(from, from + partsPerWriteMax);
      let length = 0;
      for (const part of group) length += part.length;
      if (length === 0) continue;
      const written = await this.#writeSome(group, at);
      // The kernel wrote only a part, for example because the disk is almost full. Write the rest buffer by buffer.
      if (written < length) this.#writeRest(group, at, written);
      at += length;
    }
  }

  #writeSome(parts: readonly Uint8Array[], position: number): Promise<number> {
    return new Promise((resolve, reject) => {
      const descriptor = this.#use("write");
      const end = this.#running.begin("write", this.path);
      fs.writev(descriptor, parts, position, (error, written) => {
        end();
        if (error === null) resolve(written);
        else reject(diskError("write", this.path, error));
      });
    });
  }

  #writeRest(parts: readonly Uint8Array[], position: number, written: number): void {
    let start = 0;
    for (const part of parts) {
      const skip = Math.min(part.length, Math.max(0, written - start));
      if (skip < part.length) this.writeAt(part.subarray(skip), position + start + skip);
      start += part.length;
    }
  }

  sync(): Promise<void> {
    return new Promise((resolve, reject) => {
      const descriptor = this.#use("sync");
      const end = this.#running.begin("sync", this.path);
      fs.fdatasync(descriptor, (error) => {
        end();
        if (error === null) resolve();
        else reject(diskError("sync", this.path, error));
      });
    });
  }

  truncate(size: number): void {
    const descriptor = this.#use("truncate");
    run("truncate", this.path, () => fs.ftruncateSync(descriptor, size));
  }

  async allocate(size: number): Promise<void> {
    for (let at = 0; at < size; at += reservedBytesPerTurn) {
      if (at > 0) await setImmediate();
      // Written zeros reserve the space too. If the disk is full, they report that.
      if (!fallocate(this.#use("allocate"), at, Math.min(reservedBytesPerTurn, size - at)))
        return this.#writeZeros(size);
    }
  }

  async #writeZeros(size: number): Promise<void> {
    const zeros = new Uint8Array(zeroChunkBytes);
    let synced = this.size();
    for (let at = synced; at < size;) {
      at += await this.#writeAsync(zeros, Math.min(zeros.length, size - at), at);
      if (at - synced < zeroSyncBytes) continue;
      await this.sync();
      synced = at;
    }
  }

  #writeAsync(bytes: Uint8Array, length: number, position: number): Promise<number> {
    return new Promise((resolve, reject) => {
      fs.write(this.#use("allocate"), bytes, 0, length, position, (error, written) => {
        if (error === null) resolve(written);
        else reject(diskError("allocate", this.path, error));
      });
    });
  }

  /** @param take gets a separate descriptor, because only closing a descriptor releases its lock. */
  async lock(take: (descriptor: number) => Promise<FileLock | undefined>): Promise<FileLock | undefined> {
    if (this.#lock !== undefined) return undefined;
    const descriptor = run("lock", this.path, () => this.#openAgain());
    const lock = descriptor === undefined ? undefined : await take(descriptor);
    if (lock === undefined || this.#descriptor < 0) {
      lock?.release();
      return undefined;
    }
    this.#lock = lock;
    return { release: () => this.#unlock() };
  }

  /** Opens the same file again. Returns undefined if another process has replaced it, and so probably uses it. */
  #openAgain(): number | undefined {
    const own = this.#use("lock");
    // This path also leads to a file that was renamed or removed.
    const inProc = `/proc/self/fd/${own}`;
    const path = fs.existsSync(inProc) ? inProc : this.path;
    let descriptor: number;
    try {
      descriptor = fs.openSync(path, O_RDWR);
    } catch {
      descriptor = fs.openSync(path, O_RDONLY); // The file is read-only.
    }
    const inodeOf = (open: number): bigint => fs.fstatSync(open, { bigint: true }).ino;
    if (inodeOf(descriptor) === inodeOf(own)) return descriptor;
    fs.closeSync(descriptor);
    return undefined;
  }

  #unlock(): void {
    this.#lock?.release();
    this.#lock = undefined;
  }

  /** Closes the file in one of Node's threads. Closing a large removed file frees its blocks, which takes a while. */
  close(): void {
    if (this.#descriptor < 0) return;
    const descriptor = this.#descriptor;
    this.#open.delete(this.#descriptor);
    this.#descriptor = -1;
    this.#unlock();
    // All data that must survive was synced before, so an error here loses nothing.
    if (!isWindows()) return fs.close(descriptor, () => undefined);
    try {
      // Until the file is closed, Windows can neither rename its directory nor use its name again.
      fs.closeSync(descriptor);
    } catch {
      // As above, the error loses nothing.
    }
  }

  [Symbol.dispose](): void {
    this.close();
  }
}
