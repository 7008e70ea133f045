/** Chooses the directory of `quorate start`, and gives the `HostWatcher` the facts about this machine. */
import { isIP } from "node:net";
import { resolve } from "node:path";
import { errorText } from "@quorate/base";
import { hasMemberFiles, type HostProbe, HostWatcher } from "@quorate/machine";
import { hostName, localNetworks, NodeClock, NodeDisk, PinnedDisk } from "@quorate/platform";
import type { CompleteFlags, ServerCommand, ServerConfig } from "@quorate/config";
import { tcpUrlsOf, unknownHost } from "@quorate/server";
import type { ReadCommand } from "../launcher.ts";
import { enterWorkingDirectory } from "../volumes.ts";
import { AddressSearch } from "./address-search.ts";
import { type DirectoryQuestion, DirectorySearch } from "./directory-search.ts";
import { whyAmbiguous } from "./own-directory.ts";
import { parseSeedPeers } from "./seed-peers.ts";
import { completeStartFlags } from "./start-flags.ts";

/** What the command line says, and what it leaves open. */
interface CommandLine extends DirectoryQuestion {
  readonly isDirectoryDefault: boolean;
}

/** One choice of the directory, the name and the address. */
export interface MachineSettings {
  readonly config: ServerConfig;
  readonly commandLine: CommandLine;
  readonly disk: PinnedDisk;
  readonly watcher: HostWatcher;
  /** Other directories that may be meant. */
  readonly unused: readonly string[];
}

function probeOf(commandLine: CommandLine, dataDir: string, disk: PinnedDisk, directories: DirectorySearch): HostProbe {
  const { name, isNameDefault, isDirectoryDefault, typedUrls, walDir, seedPeers } = commandLine;
  const addresses = new AddressSearch();
  return {
    dataDir,
    walDir,
    name,
    isNameDefault,
    typedAddress: typedUrls?.[0],
    clock: new NodeClock(),
    disk,
    hostName,
    networks: () => localNetworks().join(),
    isIpAddress: (host) => isIP(host) !== 0,
    addressesIn: tcpUrlsOf,
    findAddress: (known) => addresses.find({ names: [name, hostName()], seedPeers, ...known }),
    findDirectory: async () => (isDirectoryDefault ? (await directories.find(commandLine))[0]?.path : undefined),
  };
}

/** Without its addresses, a machine can neither choose its own nor notice that it has moved. */
function hiddenAddresses(): ReturnType<CompleteFlags> {
  try {
    localNetworks();
    return undefined;
  } catch (error) {
    return { flag: "--peers", message: errorText(error) };
  }
}

/** Examines the machine, and reads the flags with the result. `settings` is undefined unless the command is `serve`. */
export async function chooseSettings(
  read: ReadCommand,
): Promise<{ readonly command: ServerCommand; readonly settings?: MachineSettings }> {
  enterWorkingDirectory();
  let defaults = { isNameDefault: false, isDirectoryDefault: false };
  const draft = read((flags) => {
    const isNameDefault = !flags.isGiven("name") || flags.name === "";
    defaults = { isNameDefault, isDirectoryDefault: flags.dataDir === "" };
    return hiddenAddresses() ?? completeStartFlags(flags, { host: unknownHost, port: 2380 });
  });
  if (draft.kind !== "serve") return { command: draft };
  const commandLine = { ...typedIn(draft.config), ...defaults };
  const { isNameDefault, isDirectoryDefault, walDir, seedPeers } = commandLine;

  const directories = new DirectorySearch();
  const usual = draft.config.dataDir;
  const isUsual = hasMemberFiles(new NodeDisk(), usual);
  const found = isDirectoryDefault ? await directories.find(commandLine, isUsual) : [];
  const message = isUsual ? undefined : whyAmbiguous(found, resolve(usual));
  if (message !== undefined) return { command: read(() => ({ flag: "--data-dir", message })) };
  const dataDir = isUsual ? usual : (found[0]?.path ?? usual);
  const unused = isUsual ? found.map(({ path }) => path).filter((path) => path !== resolve(usual)) : [];

  const disk = new PinnedDisk([`${dataDir}/member/snap`, walDir ?? `${dataDir}/member/wal`]);
  const watcher = await HostWatcher.open(probeOf(commandLine, dataDir, disk, directories));
  const { name, lacksAddress, address = { host: unknownHost, port: seedPeers[0]?.port ?? 2380 } } = watcher;
  const command = read((flags) => {
    if (isNameDefault) flags.set("name", name);
    if (isDirectoryDefault && dataDir !== `${name}.etcd`) flags.set("data-dir", dataDir);
    return completeStartFlags(flags, address, lacksAddress);
  });
  if (command.kind !== "serve") return { command };
  return { command, settings: { config: command.config, commandLine, disk, watcher, unused } };
}

function typedIn(config: ServerConfig): Omit<DirectoryQuestion, "isNameDefault"> {
  const { name, walDir, peers, isInsecure, initialAdvertisePeerUrls: urls } = config;
  const typedUrls = urls.some(({ host }) => host === unknownHost) ? undefined : urls;
  return { name, walDir: walDir || undefined, seedPeers: parseSeedPeers(peers, !isInsecure), typedUrls };
}
