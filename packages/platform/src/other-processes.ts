/** What Linux tells in `/proc` about the ports and the files of other processes. */
import { readdirSync, readFileSync, readlinkSync, statSync } from "node:fs";
import { SocketAddress } from "node:net";
import { endianness } from "node:os";

export interface TcpListener {
  readonly address: string;
  readonly port: number;
  readonly uid: number;
  /** The socket, as `openFiles` names it. */
  readonly file: string;
}

export interface OtherProcess {
  readonly pid: number;
  /** The paths of its open files, as it sees them. A socket has the form `socket:[INODE]`. */
  readonly openFiles: readonly string[];
}

const listening = "0A";

/** A process may end at any time, and `/proc` hides the processes of other users. */
function orNone<T>(read: () => T[]): T[] {
  try {
    return read();
  } catch {
    return [];
  }
}

/** The table has an address as words of 32 bits, in the byte order of the processor. */
function addressOf(hex: string): string {
  const bytes = Buffer.from(hex, "hex");
  if (endianness() === "LE") bytes.swap32();
  if (bytes.length === 4) return bytes.join(".");
  return new SocketAddress({ address: bytes.toString("hex").replaceAll(/.{4}(?=.)/g, "$&:"), family: "ipv6" }).address;
}

/** Returns the TCP listeners of this network namespace. Undefined on a system that does not tell. */
export function tcpListeners(): TcpListener[] | undefined {
  const lines = ["tcp", "tcp6"].flatMap((name) => orNone(() => readFileSync(`/proc/net/${name}`, "utf8").split("\n")));
  if (lines.length === 0) return undefined;
  return lines.flatMap((line) => {
    const [, local = "", , state, , , , uid, , inode] = line.trim().split(/\s+/);
    const [address = "", port = ""] = local.split(":");
    if (state !== listening) return [];
    return {
      address: addressOf(address),
      port: Number.parseInt(port, 16),
      uid: Number(uid),
      file: `socket:[${inode}]`,
    };
  });
}

/** Returns the processes whose open files this process may list. */
export function otherProcesses(): OtherProcess[] {
  const pids = orNone(() => readdirSync("/proc"))
    .map(Number)
    .filter((pid) => pid > 0 && pid !== process.pid);
  return pids.map((pid) => {
    const folder = `/proc/${pid}/fd`;
    const openFiles = orNone(() => readdirSync(folder)).flatMap((name) =>
      orNone(() => [readlinkSync(`${folder}/${name}`)]),
    );
    return { pid, openFiles };
  });
}

/** Tells whether `theirs`, a path of another process, is the folder `ours`. That process may have mounts of its own. */
export function isSameFolder(pid: number, theirs: string, ours: string): boolean {
  const [a, b] = orNone(() => [`/proc/${pid}/root${theirs}`, ours].map((path) => statSync(path, { bigint: true })));
  return a !== undefined && a.dev === b?.dev && a.ino === b.ino;
}

/** Undefined if the path cannot be examined. */
export const ownerOf = (path: string): number | undefined => orNone(() => [statSync(path).uid])[0];
