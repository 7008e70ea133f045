/**
 * A disk in memory that simulates power cuts.
 *
 * It guarantees only what POSIX guarantees. The content of a file is durable after `sync` of the file. Its name is durable
 * after `syncDirectory` of its directory. `crash` loses everything else, or a chosen part of it.
 */
import { takeLock } from "./fake-file-lock.ts";
import { type Disk, DiskError, type DiskFile, type FileInfo, type FileLock, type OpenMode } from "./ports.ts";
import type { SparseBytes } from "./sparse-bytes.ts";
import { type FileOperation, MemoryInode } from "./memory-file.ts";

type Node = MemoryInode | Directory;

/** One name that changes. A rename changes two names together. */
interface NameChange {
  readonly directory: Directory;
  readonly name: string;
  /** Undefined removes the name. */
  readonly node: Node | undefined;
}

/** A creation, removal or rename that is not durable yet. */
interface NameOperation {
  readonly text: string;
  readonly changes: readonly NameChange[];
}

class Directory {
  readonly kind = "directory";
  readonly mode: number;
  readonly modifiedMs: number;
  readonly seen: Map<string, Node> = new Map();
  readonly durable: Map<string, Node> = new Map();
  /** The holder of the advisory lock. */
  holder: object | undefined;

  constructor(mode: number, modifiedMs: number) {
    this.mode = mode;
    this.modifiedMs = modifiedMs;
  }
}

/** An operation of the disk. Tests can count operations, or let them fail. */
export interface DiskStep {
  readonly operation: string;
  readonly path: string;
}

/** An unsynced operation. A crash may keep or lose it. */
export type Unsynced =
  | { readonly kind: "names"; readonly text: string }
  | { readonly kind: "write"; readonly path: string; readonly position: number; readonly length: number }
  | { readonly kind: "resize"; readonly path: string; readonly size: number };

export interface MemoryDiskOptions {
  /** Is called before each operation that changes or fsyncs the disk. If it throws, the operation fails with this error. */
  readonly before?: (step: DiskStep) => void;
  /** Resolves when an fsync may end. By default, an fsync ends at once. */
  readonly syncDelay?: () => Promise<void>;
  readonly wallMs?: () => number;
}

export class MemoryDisk implements Disk {
  readonly #root: Directory;
  readonly #options: MemoryDiskOptions;
  #names: NameOperation[] = [];
  /** The number of crashes so far. Files that were opened before the last crash fail. */
  #crashes = 0;

  constructor(options: MemoryDiskOptions = {}) {
    this.#options = options;
    this.#root = new Directory(0o755, 0);
  }

  /** Calls the hook of the test. Throws if there was a crash since `crashes` was read. */
  step(operation: string, path: string, crashes: number): void {
    if (crashes !== this.#crashes) throw new DiskError(operation, path, "EIO");
    this.#options.before?.({ operation, path });
  }

  get crashes(): number {
    return this.#crashes;
  }

  nowMs(): number {
    return this.#options.wallMs?.() ?? 0;
  }

  open(path: string, how: OpenMode, mode = 0o600): DiskFile {
    const { directory, name } = this.#parent(path, "open");
    const found = directory.seen.get(name);
    if (found instanceof Directory) throw new DiskError("open", path, "EISDIR");
    if (found !== undefined) {
      if (how === "createNew") throw new DiskError("open", path, "EEXIST");
      return new MemoryFile(this, path, found, how !== "read");
    }
    if (how === "read" || how === "write") throw new DiskError("open", path, "ENOENT");
    this.step("create", path, this.#crashes);
    const node = new MemoryInode(mode, this.nowMs());
    this.#change(`create ${path}`, [{ directory, name, node }]);
    return new MemoryFile(this, path, node, true);
  }

  info(path: string): FileInfo | undefined {
    const node = this.#find(path);
    if (node === undefined) return undefined;
    const size = node instanceof Directory ? 0 : node.seen.size;
    return { kind: node.kind, size, mode: node.mode, modifiedMs: node.modifiedMs };
  }

  list(path: string): string[] {
    return [...this.#directory(path, "list").seen.keys()].sort();
  }

  makeDirectory(path: string, mode = 0o700): void {
    let directory = this.#root;
    for (const name of parts(path)) {
      let next = directory.seen.get(name);
      if (next instanceof MemoryInode) throw new DiskError("makeDirectory", path, "ENOTDIR");
      if (next === undefined) {
        this.step("makeDirectory", path, this.#crashes);
        next = new Directory(mode, this.nowMs());
        this.#change(`makeDirectory ${name} of ${path}`, [{ directory, name, node: next }]);
      }
      directory = next;
    }
  }

  rename(from: string, to: string): void {
    const source = this.#parent(from, "rename");
    const target = this.#parent(to, "rename");
    const node = source.directory.seen.get(source.name);
    if (node === undefined) throw new DiskError("rename", from, "ENOENT");
    const replaced = target.directory.seen.get(target.name);
    if (replaced === node) return;
    if (replaced instanceof Directory && replaced.seen.size > 0) throw new DiskError("rename", to, "ENOTEMPTY");
    if (replaced instanceof Directory && node instanceof MemoryInode) throw new DiskError("rename", to, "EISDIR");
    if (replaced instanceof MemoryInode && node instanceof Directory) throw new DiskError("rename", to, "ENOTDIR");
    this.step("rename", from, this.#crashes);
    this.#change(`rename ${from} ${to}`, [
      { ...source, node: undefined },
      { ...target, node },
    ]);
  }

  remove(path: string): void {
    const node = this.#find(path);
    if (node === undefined) return;
    if (node instanceof Directory) throw new DiskError("remove", path, "EISDIR");
    this.step("remove", path, this.#crashes);
    this.#change(`remove ${path}`, [{ ...this.#parent(path, "remove"), node: undefined }]);
  }

  async removeLarge(path: string): Promise<void> {
    this.remove(path);
  }

  removeTree(path: string): void {
    const node = this.#find(path);
    if (node === undefined) return;
    if (node instanceof Directory) {
      for (const name of [...node.seen.keys()]) this.removeTree(`${path}/${name}`);
    }
    this.step("removeTree", path, this.#crashes);
    this.#change(`removeTree ${path}`, [{ ...this.#parent(path, "removeTree"), node: undefined }]);
  }

  async syncDirectory(path: string): Promise<void> {
    const crashes = this.#crashes;
    const directory = this.#directory(path, "syncDirectory");
    this.step("syncDirectory", path, crashes);
    const covered = this.#names.filter((o) => o.changes.some((c) => c.directory === directory));
    await this.delay();
    if (crashes !== this.#crashes) throw new DiskError("syncDirectory", path, "EIO");
    for (const operation of covered) {
      const at = this.#names.indexOf(operation);
      if (at < 0) continue;
      this.#names.splice(at, 1);
      for (const change of operation.changes) setName(change.directory.durable, change);
    }
  }

  async lock(file: DiskFile): Promise<FileLock | undefined> {
    if (!(file instanceof MemoryFile)) throw new DiskError("lock", file.path, "EINVAL");
    return file.lock();
  }

  async lockDirectory(path: string): Promise<FileLock | undefined> {
    return takeLock(this.#directory(path, "lock"));
  }

  /** Waits as long as an fsync takes. */
  delay(): Promise<void> {
    return this.#options.syncDelay?.() ?? Promise.resolve();
  }

  /**
   * Simulates a power cut. Open files and locks end, and unsynced operations are lost.
   *
   * @param survives chooses unsynced operations that are not lost. It is called for each one: first for the names, then
   *   for the files. For a write, it can also return how many of the first bytes survive.
   */
  crash(survives: (operation: Unsynced) => boolean | number = () => false): void {
    const files = this.#allFiles();
    this.#crashes += 1;
    for (const operation of this.#names) {
      if (survives({ kind: "names", text: operation.text }) === false) continue;
      for (const change of operation.changes) setName(change.directory.durable, change);
    }
    this.#names = [];
    for (const [inode, path] of files) {
      for (const operation of inode.unsynced) surviveOperation(inode.durable, operation, path, survives);
      inode.crash();
    }
    loseNames(this.#root);
  }

  #allFiles(): Map<MemoryInode, string> {
    const found = new Map<MemoryInode, string>();
    const visited = new Set<Directory>();
    const visit = (directory: Directory, path: string): void => {
      if (visited.has(directory)) return;
      visited.add(directory);
      for (const names of [directory.seen, directory.durable]) {
        for (const [name, node] of names) {
          if (node instanceof Directory) visit(node, `${path}/${name}`);
          else if (!found.has(node)) found.set(node, `${path}/${name}`);
        }
      }
    };
    visit(this.#root, "");
    return found;
  }

  #change(text: string, changes: readonly NameChange[]): void {
    for (const change of changes) setName(change.directory.seen, change);
    this.#names.push({ text, changes });
  }

  #find(path: string): Node | undefined {
    let node: Node | undefined = this.#root;
    for (const name of parts(path)) {
      if (!(node instanceof Directory)) return undefined;
      node = node.seen.get(name);
    }
    return node;
  }

  #directory(path: string, operation: string): Directory {
    const node = this.#find(path);
    if (node === undefined) throw new DiskError(operation, path, "ENOENT");
    if (!(node instanceof Directory)) throw new DiskError(operation, path, "ENOTDIR");
    return node;
  }

  #parent(path: string, operation: string): { directory: Directory; name: string } {
    const names = parts(path);
    const name = names.pop();
    if (name === undefined) throw new DiskError(operation, path, "EINVAL");
    let directory = this.#root;
    for (const step of names) {
      const next = directory.seen.get(step);
      if (next === undefined) throw new DiskError(operation, path, "ENOENT");
      if (!(next instanceof Directory)) throw new DiskError(operation, path, "ENOTDIR");
      directory = next;
    }
    return { directory, name };
  }
}

function surviveOperation(
  content: SparseBytes,
  operation: FileOperation,
  path: string,
  survives: (operation: Unsynced) => boolean | number,
): void {
  if (operation.kind === "resize") {
    if (survives({ kind: "resize", path, size: operation.size }) !== false) content.resize(operation.size);
    return;
  }
  const { position, bytes } = operation;
  const kept = survives({ kind: "write", path, position, length: bytes.length });
  if (kept === false) return;
  content.write(kept === true ? bytes : bytes.subarray(0, kept), position);
}

function setName(names: Map<string, Node>, change: NameChange): void {
  if (change.node === undefined) names.delete(change.name);
  else names.set(change.name, change.node);
}

/** Returns a directory and its subdirectories to their durable names. */
function loseNames(directory: Directory): void {
  directory.holder = undefined;
  directory.seen.clear();
  for (const [name, node] of directory.durable) {
    directory.seen.set(name, node);
    if (node instanceof Directory) loseNames(node);
  }
}

/** Splits a path into names. The slash at its start does not matter. */
function parts(path: string): string[] {
  const names: string[] = [];
  for (const name of path.split("/")) {
    if (name === "..") names.pop();
    else if (name !== "" && name !== ".") names.push(name);
  }
  return names;
}

class MemoryFile implements DiskFile {
  readonly path: string;
  readonly #disk: MemoryDisk;
  readonly #inode: MemoryInode;
  readonly #writable: boolean;
  /** The crashes of the disk when the file was opened. */
  readonly #crashes: number;
  #open = true;

  constructor(disk: MemoryDisk, path: string, inode: MemoryInode, writable: boolean) {
    this.#disk = disk;
    this.path = path;
    this.#inode = inode;
    this.#writable = writable;
    this.#crashes = disk.crashes;
  }

  #check(operation: string): void {
    if (!this.#open) throw new DiskError(operation, this.path, "EBADF");
    if (this.#crashes !== this.#disk.crashes) throw new DiskError(operation, this.path, "EIO");
  }

  #perform(name: string, operation: FileOperation): void {
    this.#check(name);
    if (!this.#writable) throw new DiskError(name, this.path, "EBADF");
    this.#disk.step(name, this.path, this.#crashes);
    this.#inode.perform(operation);
    this.#inode.modifiedMs = this.#disk.nowMs();
  }

  size(): number {
    this.#check("size");
    return this.#inode.seen.size;
  }

  readAt(target: Uint8Array, position: number): number {
    this.#check("read");
    return this.#inode.seen.read(target, position);
  }

  writeAt(bytes: Uint8Array, position: number): void {
    this.#perform("write", { kind: "write", position, bytes: bytes.slice() });
  }

  async writeAllAt(parts: readonly Uint8Array[], position: number): Promise<void> {
    await this.#disk.delay();
    let at = position;
    for (const bytes of parts) {
      this.writeAt(bytes, at);
      at += bytes.length;
    }
  }

  async sync(): Promise<void> {
    this.#check("sync");
    this.#disk.step("sync", this.path, this.#crashes);
    const mark = this.#inode.startSync();
    await this.#disk.delay();
    if (this.#crashes !== this.#disk.crashes) throw new DiskError("sync", this.path, "EIO");
    this.#inode.endSync(mark);
  }

  truncate(size: number): void {
    this.#perform("truncate", { kind: "resize", size });
  }

  async allocate(size: number): Promise<void> {
    this.#check("allocate");
    if (size > this.#inode.seen.size) this.#perform("allocate", { kind: "resize", size });
  }

  lock(): FileLock | undefined {
    this.#check("lock");
    return takeLock(this.#inode, this);
  }

  close(): void {
    this.#open = false;
    if (this.#inode.holder === this) this.#inode.holder = undefined;
  }

  [Symbol.dispose](): void {
    this.close();
  }
}
