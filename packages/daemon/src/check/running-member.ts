/** Finds the process that a restart would replace, and compares its directories with those of the new settings. */
import { SocketAddress, isIP } from "node:net";
import { dirname } from "node:path";
import { listenHost } from "@quorate/base";
import type { MemberUrl, ServerConfig } from "@quorate/config";
import { pathsOf } from "@quorate/datadir";
import type { OtherProcess, TcpListener } from "@quorate/platform/other-processes";

/** What this machine tells about its processes. */
export interface ProcessTable {
  /** Undefined if the system does not tell. */
  readonly listeners: readonly TcpListener[] | undefined;
  readonly processes: readonly OtherProcess[];
  /** The main process of the unit, or 0. */
  readonly unitPid: number;
  /** The owner of the member in the new data directory. Undefined if that has none. */
  readonly ownerUid: number | undefined;
  isSameFolder(pid: number, theirs: string, ours: string): boolean;
}

export interface RunningMember {
  /** Why the new settings would leave the data of the running member behind. */
  readonly problem: string | undefined;
  /** `unknown`: a process that may be the member has the port, but its files cannot be seen. */
  holderOf(url: MemberUrl): "member" | "unknown" | "other";
}

type Settings = Pick<ServerConfig, "dataDir" | "walDir" | "listenPeerUrls" | "listenClientUrls">;

const databaseEnd = "/member/snap/db";

function takesPortOf({ host, port }: MemberUrl, listener: TcpListener): boolean {
  if (port !== listener.port) return false;
  if (listenHost(host) === undefined || listenHost(listener.address) === undefined) return true;
  // The only name at which a member may listen is localhost.
  if (isIP(host) === 0) return ["127.0.0.1", "::1"].includes(listener.address);
  return listener.address === new SocketAddress({ address: host, family: isIP(host) === 4 ? "ipv4" : "ipv6" }).address;
}

export function findRunningMember(settings: Settings, table: ProcessTable): RunningMember {
  const { dataDir } = settings;
  const { walDir } = pathsOf({ dataDir, walDir: settings.walDir || undefined });
  const listenersAt = (url: MemberUrl): TcpListener[] => table.listeners?.filter((one) => takesPortOf(url, one)) ?? [];
  const holds = ({ openFiles }: OtherProcess, url: MemberUrl): boolean =>
    listenersAt(url).some(({ file }) => openFiles.includes(file));
  const dataDirOf = ({ openFiles }: OtherProcess): string | undefined =>
    openFiles.find((file) => file.endsWith(databaseEnd))?.slice(0, -databaseEnd.length);
  const atPorts = table.processes.filter((one) =>
    [...settings.listenPeerUrls, ...settings.listenClientUrls].some((url) => holds(one, url)),
  );
  // A machine that waits for its cluster has only its directory open, for the lock.
  const usesDataDir = (one: OtherProcess): boolean =>
    [dataDirOf(one) ?? one.openFiles]
      .flat()
      .some((path) => path.startsWith("/") && table.isSameFolder(one.pid, path, dataDir));
  const running =
    table.processes.find(({ pid }) => pid === table.unitPid) ??
    atPorts.find(usesDataDir) ??
    atPorts.find((one) => dataDirOf(one) !== undefined);

  const problemOf = (one: OtherProcess): string | undefined => {
    const [usedDir, walFile] = [dataDirOf(one), one.openFiles.find((file) => file.endsWith(".wal"))];
    const move = "To move the data, stop the member first";
    if (usedDir !== undefined && !usesDataDir(one)) {
      const content = table.ownerUid === undefined ? "is empty" : "has other files";
      return `--data-dir ${dataDir} ${content}, but the member of this machine runs from ${usedDir}. Correct the setting. ${move}`;
    }
    if (walFile === undefined || table.isSameFolder(one.pid, dirname(walFile), walDir)) return undefined;
    return `the settings expect the WAL in ${walDir}, but the member of this machine has it in ${dirname(walFile)}. Correct --wal-dir. ${move}`;
  };
  const isHidden = ({ uid, file }: TcpListener): boolean =>
    uid === table.ownerUid && !table.processes.some(({ openFiles }) => openFiles.includes(file));
  return {
    problem: running && problemOf(running),
    holderOf: (url) => {
      if (running !== undefined && holds(running, url)) return "member";
      const mayBeMember =
        table.listeners === undefined ? table.ownerUid !== undefined : listenersAt(url).some(isHidden);
      return mayBeMember ? "unknown" : "other";
    },
  };
}
