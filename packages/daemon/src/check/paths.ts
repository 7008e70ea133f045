/** Checks that the member can use the files and folders in its settings. */
import { dirname } from "node:path";
import { goErrorText, listensWithTls, type ServerConfig, type TlsConfig } from "@quorate/config";
import { pathsOf } from "@quorate/datadir";
import type { MemberOptions } from "@quorate/member";
import { checkWritable, logDescriptorOf, NodeDisk } from "@quorate/platform";
import { ownerOf } from "@quorate/platform/other-processes";
import type { CheckFinding } from "./finding.ts";
import type { ServiceFacts } from "./service.ts";
import { diskRoomAt, judgeDisk } from "./space.ts";

const disk = new NodeDisk();

function checkPath(flag: string, path: string, createsParents: boolean): void {
  try {
    checkWritable(path, createsParents);
  } catch (cause) {
    const { path: failed = path } = cause as NodeJS.ErrnoException;
    throw new Error(`${flag} ${path}: cannot write to ${failed}: ${goErrorText(cause)}`, { cause });
  }
}

type FlagAndPath = readonly [flag: string, path: string];

const given = (all: readonly FlagAndPath[]): FlagAndPath[] => all.filter(([, path]) => path !== "");

const logFilesOf = ({ log }: ServerConfig): FlagAndPath[] =>
  given([...log.outputs.map((path) => ["--log-outputs", path] as const), ["--audit-log", log.auditLog]]).filter(
    ([, path]) => logDescriptorOf(path) === undefined,
  );

const foldersOf = ({ dataDir, walDir }: ServerConfig): FlagAndPath[] =>
  given([
    ["--data-dir", dataDir],
    ["--wal-dir", walDir],
  ]);

export function checkLogs(config: ServerConfig, service: ServiceFacts): void {
  for (const [flag, path] of logFilesOf(config)) {
    if (service.prepares(path)) continue;
    checkPath(flag, path, false);
    const kind = disk.info(path)?.kind;
    if (kind === "directory") throw new Error(`${flag} ${path}: is a directory`);
    // A rotation renames the file.
    if (kind === "file" && config.log.rotation !== undefined) checkPath(flag, dirname(path), false);
  }
}

/** The permissions may allow a path that the service makes read-only, or hides. */
export function deniedPaths(config: ServerConfig, service: ServiceFacts): CheckFinding[] {
  const tlsFiles = (prefix: string, tls: TlsConfig): FlagAndPath[] => [
    [`${prefix}cert-file`, tls.certFile],
    [`${prefix}key-file`, tls.keyFile],
    [`${prefix}client-cert-file`, tls.clientCertFile],
    [`${prefix}client-key-file`, tls.clientKeyFile],
    [`${prefix}trusted-ca-file`, tls.trustedCaFile],
  ];
  const read = given([
    ["--cluster-key", config.clusterKey],
    ...(listensWithTls(config, "client") ? tlsFiles("--", config.clientTls) : []),
    ...tlsFiles("--peer-", config.peerTls),
  ]);
  const denied = (use: "read" | "write", all: readonly FlagAndPath[]): CheckFinding[] =>
    all.flatMap(([flag, path]) => {
      const why = service.whyDenied(path, use);
      return why === undefined
        ? []
        : { level: "error", title: `the unit cannot ${use} a path`, text: `${flag} ${path}: ${why}` };
    });
  return [...denied("write", [...foldersOf(config), ...logFilesOf(config)]), ...denied("read", read)];
}

export function fullDisks(config: ServerConfig): CheckFinding[] {
  // A device or a pipe needs no room.
  const logs = logFilesOf(config).filter(([, path]) => ownerOf(path) === undefined || disk.info(path)?.kind === "file");
  return [...foldersOf(config), ...logs].flatMap(([flag, path]) =>
    judgeDisk(`${flag} ${path}`, diskRoomAt(disk, path)),
  );
}

/** A start by hand, as root, leaves files that the user of the unit cannot open. */
export function checkPermissions(options: MemberOptions, { prepares }: ServiceFacts): void {
  const { walDir, snapDir, databasePath } = pathsOf(options);
  const walFlag = options.walDir === undefined ? "--data-dir" : "--wal-dir";
  for (const path of [options.dataDir, snapDir, databasePath]) if (!prepares(path)) checkPath("--data-dir", path, true);
  if (prepares(walDir)) return;
  checkPath(walFlag, walDir, true);
  for (const name of disk.info(walDir) === undefined ? [] : disk.list(walDir))
    if (name.endsWith(".wal")) checkPath(walFlag, `${walDir}/${name}`, true);
}
