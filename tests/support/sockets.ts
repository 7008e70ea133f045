/** Finds the process at the other end of a local TCP connection over IPv4. It needs Linux. */
import { readdirSync, readFileSync, readlinkSync } from "node:fs";
import type { Socket } from "node:net";

function openFilesOf(pid: number): string[] {
  const folder = `/proc/${pid}/fd`;
  try {
    return readdirSync(folder).map((descriptor) => targetOf(`${folder}/${descriptor}`));
  } catch {
    return []; // The process has ended.
  }
}

function targetOf(link: string): string {
  try {
    return readlinkSync(link);
  } catch {
    return ""; // The descriptor was just closed.
  }
}

/** Returns the one of `pids` that has opened an accepted connection. */
export function openerOf({ remotePort, localPort }: Socket, pids: readonly number[]): number | undefined {
  const [from, to] = [remotePort, localPort].map((port = 0) => port.toString(16).padStart(4, "0"));
  // The inode stands seven columns after the two addresses.
  const row = new RegExp(`:${from} \\w{8}:${to}(?: +\\S+){6} +(\\d+)`, "i");
  const inode = row.exec(readFileSync("/proc/net/tcp", "latin1"))?.[1];
  return pids.find((pid) => openFilesOf(pid).includes(`socket:[${inode}]`));
}
