/** Listening sockets as locks. They need only Node, and the system closes them when their process ends. */
import { randomBytes } from "node:crypto";
import * as fs from "node:fs";
import { connect, createServer, type Server } from "node:net";
import { tmpdir, type } from "node:os";
import { join, resolve, sep } from "node:path";
import type { FileLock } from "@quorate/base";

const prefix = "quorate-lock-";
/** Linux has this many bytes for the address of a socket. */
const addressBytes = 108;
/** macOS has a few less. */
const pathBytesMax = 103;

const codeOf = (error: unknown): string | undefined => (error as NodeJS.ErrnoException).code;

/** Tells whether a name in a directory is the socket of a lock. It ends in `.tmp`, so etcd ignores it in its WAL. */
export const isLockSocket = (name: string): boolean => /^quorate-lock-\d+-[0-9a-f]{8}\.tmp$/.test(name);

function listen(path: string, writableAll = false): Promise<Server> {
  return new Promise((done, fail) => {
    const server = createServer((socket) => socket.destroy());
    // The listener stays, because a failed `accept` must not end the process.
    server.on("error", fail);
    server.listen({ path, exclusive: true, writableAll }, () => done(server.unref()));
  });
}

function machineAddress(name: string): string | undefined {
  if (sep === "\\") return `\\\\.\\pipe\\${prefix}${name}`;
  // A member of the previous release has the same address, with this padding.
  return type() === "Linux" ? `\0${prefix}${name}`.padEnd(addressBytes, "-") : undefined;
}

/**
 * Takes a name that only one process of this machine can have: a named pipe on Windows, an abstract socket on Linux.
 * It leaves no file. Containers with their own network do not see each other's names. Other systems have no such names.
 *
 * @returns undefined if another lock has the name.
 */
export async function lockByName(name: string): Promise<FileLock | undefined> {
  const address = machineAddress(name);
  if (address === undefined) return { release: () => undefined };
  // Windows refuses a second pipe with the same name, but Wine does not.
  if (sep === "\\" && (await isAlive(address))) return undefined;
  try {
    const server = await listen(address);
    return { release: () => void server.close() };
  } catch (error) {
    if (codeOf(error) === "EADDRINUSE") return undefined;
    throw error;
  }
}

/** Calls `use` with a path of a file that is short enough for the address of a socket. */
async function withShortPath<T>(folder: string, name: string, use: (path: string) => Promise<T>): Promise<T> {
  const path = join(folder, name);
  if (Buffer.byteLength(path) <= pathBytesMax) return await use(path);
  if (fs.existsSync("/proc/self/fd")) {
    const descriptor = fs.openSync(folder, "r");
    return await use(`/proc/self/fd/${descriptor}/${name}`).finally(() => fs.closeSync(descriptor));
  }
  const link = join(tmpdir(), `q${randomBytes(4).toString("hex")}`);
  fs.symlinkSync(resolve(folder), link);
  return await use(join(link, name)).finally(() => fs.unlinkSync(link));
}

/** Tells whether the process of a socket still exists. In doubt, it does. */
function isAlive(path: string): Promise<boolean> {
  return new Promise((done) => {
    const socket = connect(path, () => {
      socket.destroy();
      done(true);
    });
    socket.on("error", (error) => done(!["ECONNREFUSED", "ENOENT", "ENOTSOCK"].includes(codeOf(error) ?? "")));
  });
}

function removeIfPossible(path: string): void {
  try {
    fs.unlinkSync(path);
  } catch {
    // It is gone already, or this process may only read the directory. A socket without a process locks nothing.
  }
}

function lockSocketsIn(folder: string): string[] {
  try {
    return fs.readdirSync(folder).filter(isLockSocket);
  } catch (error) {
    if (codeOf(error) === "EACCES") return []; // A file can be readable in a directory that is not.
    throw error;
  }
}

/** Tells whether a running process has a socket for `inode` in `folder`. Removes the sockets of ended processes. */
export async function hasLockSocket(folder: string, inode: bigint, except?: string): Promise<boolean> {
  for (const name of lockSocketsIn(folder)) {
    if (name === except) continue;
    if (!(await withShortPath(folder, name, isAlive))) removeIfPossible(join(folder, name));
    else if (name.startsWith(`${prefix}${inode}-`)) return true;
  }
  return false;
}

/** The sockets of this process, by their present paths. */
const ownSockets: Set<{ path: string }> = new Set();

/** Follows the rename of a directory, so that the sockets in it can still be removed. */
export function onRenamed(from: string, to: string): void {
  const folder = resolve(from) + sep;
  for (const socket of ownSockets) {
    if (socket.path.startsWith(folder)) socket.path = resolve(to, socket.path.slice(folder.length));
  }
}

/**
 * Locks with a socket in `folder`, which all containers that share the folder can reach. Each process first listens
 * under a name of its own, and then looks for the others. So of two processes, at least one sees the other.
 *
 * @returns undefined if another process has the lock. `unavailable` if the folder cannot have sockets.
 */
export async function lockInFolder(folder: string, inode: bigint): Promise<FileLock | undefined | "unavailable"> {
  const name = `${prefix}${inode}-${randomBytes(4).toString("hex")}.tmp`;
  const own = { path: resolve(folder, name) };
  const server = await withShortPath(folder, name, (short) => listen(short, true)).catch(() => undefined);
  if (server === undefined) return "unavailable";
  ownSockets.add(own);
  const release = (): void => {
    server.close();
    ownSockets.delete(own);
    removeIfPossible(own.path);
  };
  try {
    // Another process may have removed the socket in the moment before it listened.
    if (!(await hasLockSocket(folder, inode, name)) && fs.existsSync(own.path)) return { release };
  } catch (error) {
    release();
    throw error;
  }
  release();
  return undefined;
}
