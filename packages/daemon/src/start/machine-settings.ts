/** The directory, the name and the address for one start. What is stored outranks the host name and the interfaces. */
import { isIP } from "node:net";
import { resolve } from "node:path";
import { isMainThread } from "node:worker_threads";
import { DiskError, type MemberId } from "@quorate/base";
import { loggedMemberId, missingVolume, storedMember } from "@quorate/datadir";
import { hostName, localNetworks, NodeClock, PinnedDisk } from "@quorate/platform";
import type { CompleteFlags, ServerCommand, ServerConfig } from "@quorate/config";
import { tcpUrlsOf, unknownHost } from "@quorate/server";
import { AddressSearch } from "./address-search.ts";
import { type DirectoryQuestion, DirectorySearch, hasFiles } from "./directory-search.ts";
import type { HostPort } from "./own-address.ts";
import { whyAmbiguous } from "./own-directory.ts";
import { parseSeedPeers } from "./seed-peers.ts";
import { completeStartFlags } from "./start-flags.ts";

export type ReadCommand = (completeFlags: CompleteFlags) => ServerCommand;

const addressAdvice =
  "If it has moved for good, put its new address into --peers, or set --initial-advertise-peer-urls.";
const noAddress =
  "It does not know its address: no entry of --peers is this machine, and no seed peer has answered. " +
  "Check the network and DNS, or add this machine to --peers, or set --initial-advertise-peer-urls.";

const swapped =
  "A copy of its files has taken their place while it ran, and may lack the last writes. " +
  "Stop this process, put the newest files into the data directory, and start it again.";

/** What the command line says, and what it leaves open. */
interface CommandLine extends DirectoryQuestion {
  readonly isDirectoryDefault: boolean;
}

export class MachineSettings {
  readonly commandLine: CommandLine;
  readonly disk: PinnedDisk;
  /** Other directories that may be meant. */
  unused: readonly string[] = [];
  /** Other files of the member that ran in this process have taken the place of its own. */
  isSwapped = false;
  onNoFlock: (() => void) | undefined;
  readonly #dataDir: string;
  readonly #directories: DirectorySearch;
  readonly #addresses: AddressSearch = new AddressSearch();
  readonly #missingVolume: string | undefined;
  /** The directory has had files, so its name and its address are no longer free. */
  #isBound: boolean;
  #stored: HostPort | undefined;
  #others: readonly HostPort[] | undefined;
  #address: HostPort | undefined;
  /** The addresses of this machine when `#place` was last found. */
  #networks = "";
  #change: string | undefined;

  private constructor(commandLine: CommandLine, dataDir: string, directories: DirectorySearch) {
    this.commandLine = commandLine;
    this.#dataDir = dataDir;
    this.#directories = directories;
    this.disk = new PinnedDisk([`${dataDir}/member/snap`, commandLine.walDir ?? `${dataDir}/member/wal`], () =>
      this.onNoFlock?.(),
    );
    this.#isBound = hasFiles(dataDir);
    this.#missingVolume = this.#findMissingVolume();
  }

  /** Looks at the machine, and reads the flags with the result. */
  static async make(
    read: ReadCommand,
  ): Promise<{ readonly command: ServerCommand; readonly settings?: MachineSettings }> {
    enterWorkingDirectory();
    let defaults = { isNameDefault: false, isDirectoryDefault: false };
    const draft = read((flags) => {
      const isNameDefault = !flags.isGiven("name") || flags.string("name") === "";
      defaults = { isNameDefault, isDirectoryDefault: flags.string("data-dir") === "" };
      return completeStartFlags(flags, { host: unknownHost, port: 2380 });
    });
    if (draft.kind !== "serve") return { command: draft };
    const commandLine = { ...typedIn(draft.config), ...defaults };
    const directories = new DirectorySearch();
    const usual = draft.config.dataDir;
    const isUsual = hasFiles(usual);
    const found = commandLine.isDirectoryDefault ? await directories.find(commandLine, isUsual) : [];
    const message = isUsual ? undefined : whyAmbiguous(found, resolve(usual));
    if (message !== undefined) return { command: read(() => ({ flag: "--data-dir", message })) };
    const settings = new MachineSettings(commandLine, isUsual ? usual : (found[0]?.path ?? usual), directories);
    if (isUsual) settings.unused = found.map(({ path }) => path).filter((path) => path !== resolve(usual));
    return { settings, command: await settings.#complete(read) };
  }

  async #complete(read: ReadCommand): Promise<ServerCommand> {
    const { isNameDefault, isDirectoryDefault, typedUrls, walDir, seedPeers } = this.commandLine;
    const dataDir = this.#dataDir;
    const needsDisk = this.#isBound && (isNameDefault || typedUrls === undefined);
    const stored = needsDisk
      ? await storedMember({ dataDir, walDir }, { disk: this.disk, clock: new NodeClock() })
      : undefined;
    [this.#stored] = tcpUrlsOf(stored?.peerUrls);
    this.#others = stored && tcpUrlsOf(stored.otherUrls);
    this.#address = typedUrls === undefined ? await this.#findAddress() : typedUrls[0];
    const address = this.#address ?? this.#stored ?? { host: unknownHost, port: seedPeers[0]?.port ?? 2380 };
    // With a name, a member listens at all addresses, and is reached as soon as DNS is right.
    const isAbsent = this.#address === undefined && (this.#stored === undefined || isIP(address.host) !== 0);
    const name = (isNameDefault && stored?.name) || this.commandLine.name;
    return read((flags) => {
      if (isNameDefault) flags.set("name", name);
      if (isDirectoryDefault && dataDir !== `${name}.etcd`) flags.set("data-dir", dataDir);
      return completeStartFlags(flags, address, isAbsent);
    });
  }

  memberId(): Promise<MemberId | undefined> {
    return loggedMemberId({ dataDir: this.#dataDir, walDir: this.commandLine.walDir }, this.disk);
  }

  /** Why the machine can only wait. */
  get obstacle(): string | undefined {
    if (this.isSwapped) return swapped;
    if (this.#missingVolume !== undefined) return `${this.#missingVolume}.`;
    if (this.#stored === undefined) return this.#address === undefined ? noAddress : undefined;
    // It may be a copy, which must not call the others from a URL that it does not have.
    return isIP(this.#stored.host) !== 0 && this.#others?.length !== 0 ? this.absence : undefined;
  }

  /** Why the others may not reach this member. */
  get absence(): string | undefined {
    if (this.#address !== undefined || this.#stored === undefined) return undefined;
    return `This machine does not have the stored address of its member, ${this.#stored.host}. ${addressAdvice}`;
  }

  /** Why the machine must choose again. It looks at the volumes now, and knows the rest from `look`. */
  get change(): string | undefined {
    const path = this.disk.replacedPath();
    return path === undefined ? this.#change : `${path} is another directory than before, as after a mount`;
  }

  async poll(): Promise<void> {
    this.#isBound ||= hasFiles(this.#dataDir);
    const wasBound = this.#isBound;
    const change = this.#volumeChange() ?? (await this.#ownerChange()) ?? (await this.#addressChange());
    // Otherwise the machine has become a member meanwhile.
    if (wasBound || this.obstacle !== undefined || !hasFiles(this.#dataDir)) this.#change ??= change;
  }

  #findMissingVolume(): string | undefined {
    try {
      return missingVolume({ dataDir: this.#dataDir, walDir: this.commandLine.walDir }, this.disk);
    } catch (error) {
      // The start reports it.
      if (error instanceof DiskError) return undefined;
      throw error;
    }
  }

  #volumeChange(): string | undefined {
    const hasChanged = this.#missingVolume !== undefined && this.#missingVolume !== this.#findMissingVolume();
    return hasChanged ? "the files of the member have changed" : undefined;
  }

  async #ownerChange(): Promise<string | undefined> {
    const { commandLine } = this;
    if (this.#isBound) return undefined;
    if (commandLine.isNameDefault && hostName() !== commandLine.name) return `the host name is now ${hostName()}`;
    const [found] = commandLine.isDirectoryDefault ? await this.#directories.find(commandLine) : [];
    return found && `${found.path} holds a member`;
  }

  async #addressChange(): Promise<string | undefined> {
    const before = this.#address;
    if (this.commandLine.typedUrls !== undefined) return undefined;
    if (this.#isBound && before !== undefined) {
      if (isIP(before.host) === 0 || localNetworks().join() === this.#networks) return undefined;
      // The cluster may have grown since the disk was read.
      this.#stored = before;
      this.#others = this.#others?.length === 0 ? undefined : this.#others;
    }
    // A member that has lost its address keeps its ports, which work again when the address returns.
    const address = (await this.#findAddress()) ?? before;
    return address?.host === before?.host ? undefined : `the address of this machine is now ${address?.host}`;
  }

  async #findAddress(): Promise<HostPort | undefined> {
    const { name, seedPeers } = this.commandLine;
    const networks = localNetworks().join();
    const address = await this.#addresses.find({
      names: [name, hostName()],
      seedPeers,
      stored: this.#stored,
      others: this.#others,
    });
    if (address !== undefined) this.#networks = networks;
    return address;
  }
}

function typedIn(config: ServerConfig): Omit<DirectoryQuestion, "isNameDefault"> {
  const { name, walDir, peers, isInsecure, initialAdvertisePeerUrls: urls } = config;
  const typedUrls = urls.some(({ host }) => host === unknownHost) ? undefined : urls;
  return { name, walDir: walDir || undefined, seedPeers: parseSeedPeers(peers, !isInsecure), typedUrls };
}

/** After a mount over the working directory, relative paths would still lead into the hidden one. */
function enterWorkingDirectory(): void {
  try {
    if (isMainThread) process.chdir(process.cwd());
  } catch {
    // A member with absolute paths needs no working directory.
  }
}
