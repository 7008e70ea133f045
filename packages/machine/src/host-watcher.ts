/**
 * Chooses the name and the address of a machine with `quorate start`, and notices when they or its mounts no longer fit.
 *
 * Suppose that m1 boots before its volume is mounted, and before DHCP has answered. If it took the empty directory or the
 * address of a bridge for the truth, it would join as a new member, or move its member to where nobody reaches it. So what
 * is stored outranks the host name and the interfaces, and a machine that lacks a volume or its address only waits. The
 * watcher polls the host each second, and the supervisor chooses again after a change.
 */
import {
  type Clock,
  type Disk,
  DiskError,
  errorText,
  type Logger,
  type MemberId,
  LogThrottle,
  TaskGroup,
} from "@quorate/base";
import { loggedMemberId, missingVolume, storedMember } from "@quorate/datadir";

export const hostPollMs = 1000;
export const hostWarningMs = 10_000;

const addressAdvice =
  "If it has moved for good, put its new address into --peers, or set --initial-advertise-peer-urls.";
const noAddress =
  "It does not know its address: no entry of --peers is this machine, and no seed peer has answered. " +
  "Check the network and DNS, or add this machine to --peers, or set --initial-advertise-peer-urls.";
const swapped =
  "A copy of its files has taken their place while it ran, and may lack the last writes. " +
  "Stop this process, put the newest files into the data directory, and start it again.";

export interface HostPort {
  readonly host: string;
  readonly port: number;
}

/** The addresses in a data directory. */
export interface StoredAddresses {
  readonly stored: HostPort | undefined;
  /** Those of the other members. Undefined if they are unknown. */
  readonly others: readonly HostPort[] | undefined;
}

/** The command line, and the facts about the machine. The process asks the system, and the simulator its model. */
export interface HostProbe {
  readonly dataDir: string;
  readonly walDir: string | undefined;
  readonly name: string;
  /** Nobody has typed `name`. It is the host name. */
  readonly isNameDefault: boolean;
  /** Undefined if the flags leave the address open. */
  readonly typedAddress: HostPort | undefined;
  readonly clock: Clock;
  /** Refuses to change files after a mount. `replacedPath` then returns a path that leads to another directory. */
  readonly disk: Disk & { replacedPath(): string | undefined };
  hostName(): string;
  /** Returns a text that changes with the addresses of the interfaces. */
  networks(): string;
  isIpAddress(host: string): boolean;
  /** Skips URLs without a host and a port. */
  addressesIn(urls: readonly string[]): readonly HostPort[];
  /** Returns where the others reach this machine. Undefined while each choice would be a guess. */
  findAddress(known: StoredAddresses): Promise<HostPort | undefined>;
  /** Without `--data-dir`, returns another directory that holds a member of this machine. */
  findDirectory(): Promise<string | undefined>;
}

/** Tells whether a directory has files of a member, or a reservation of `quorate init`. */
export function hasMemberFiles(disk: Disk, dataDir: string): boolean {
  return ["member/snap", "member/wal", "founding"].some((part) => {
    try {
      return disk.list(`${dataDir}/${part}`).length > 0;
    } catch (error) {
      if (error instanceof DiskError) return false;
      throw error;
    }
  });
}

/** One choice of settings. After a `change`, the supervisor replaces it. */
export class HostWatcher {
  readonly #probe: HostProbe;
  readonly #missingVolume: string | undefined;
  #name: string;
  /** The directory has had files, so its name and its address are no longer free. */
  #isBound: boolean;
  /** Other files of the member that ran in this process have taken the place of its own. */
  #isSwapped = false;
  #stored: HostPort | undefined;
  #others: readonly HostPort[] | undefined;
  #address: HostPort | undefined;
  /** The networks of this machine when `#address` was last found. */
  #networks = "";
  #change: string | undefined;
  #onChange: (() => void) | undefined;
  #tasks: TaskGroup | undefined;

  private constructor(probe: HostProbe) {
    this.#probe = probe;
    this.#name = probe.name;
    this.#isBound = hasMemberFiles(probe.disk, probe.dataDir);
    this.#missingVolume = this.#findMissingVolume();
  }

  static async open(probe: HostProbe): Promise<HostWatcher> {
    const watcher = new HostWatcher(probe);
    const { isNameDefault, typedAddress, disk, clock } = probe;
    const needsDisk = watcher.#isBound && (isNameDefault || typedAddress === undefined);
    const stored = needsDisk ? await storedMember(probe, { disk, clock }) : undefined;
    if (isNameDefault && stored?.name) watcher.#name = stored.name;
    [watcher.#stored] = probe.addressesIn(stored?.peerUrls ?? []);
    watcher.#others = stored && probe.addressesIn(stored.otherUrls);
    watcher.#address = typedAddress ?? (await watcher.#findAddress());
    return watcher;
  }

  get name(): string {
    return this.#name;
  }

  /** The address to advertise. Undefined if neither the machine nor its directory has one. */
  get address(): HostPort | undefined {
    return this.#address ?? this.#stored;
  }

  /** The machine cannot listen at `address`. With a name, it listens at all addresses, and is reached once DNS is right. */
  get lacksAddress(): boolean {
    return this.#address === undefined && (this.#stored === undefined || this.#probe.isIpAddress(this.#stored.host));
  }

  /** Why the machine can only wait. */
  get obstacle(): string | undefined {
    if (this.#isSwapped) return swapped;
    if (this.#missingVolume !== undefined) return `${this.#missingVolume}.`;
    if (this.#stored === undefined) return this.#address === undefined ? noAddress : undefined;
    // It may be a copy, which must not call the others from a URL that it does not have.
    return this.#probe.isIpAddress(this.#stored.host) && this.#others?.length !== 0 ? this.#absence : undefined;
  }

  /** Why the others may not reach this member. */
  get #absence(): string | undefined {
    if (this.#address !== undefined || this.#stored === undefined) return undefined;
    return `This machine does not have the stored address of its member, ${this.#stored.host}. ${addressAdvice}`;
  }

  /** A mount hides the directory for which these settings were chosen. */
  get isHidden(): boolean {
    return this.#probe.disk.replacedPath() !== undefined;
  }

  /** Why the machine must choose again. It checks the mounts now, and knows the rest from the last poll. */
  get change(): string | undefined {
    const path = this.#probe.disk.replacedPath();
    return path === undefined ? this.#change : `${path} is another directory than before, as after a mount`;
  }

  /** Notices if a mount has brought a copy of the member `lastId`, which this process has run. */
  async takeOver(old: HostWatcher, lastId: MemberId | undefined): Promise<void> {
    const hasOtherFiles = old.#isSwapped || old.isHidden;
    this.#isSwapped =
      hasOtherFiles && lastId !== undefined && lastId === (await loggedMemberId(this.#probe, this.#probe.disk));
  }

  start(logger: Logger): void {
    const tasks = new TaskGroup(this.#probe.clock, (error) =>
      logger.log("error", "stopped looking at this machine", { error: errorText(error) }),
    );
    this.#tasks = tasks;
    tasks.spawn(this.#watch(tasks, logger));
  }

  stop(): void {
    this.#tasks?.stop();
  }

  /** Resolves at the next poll that finds a `change`. Only the last caller is served. */
  whenChanged(): Promise<void> {
    return new Promise((resolve) => {
      this.#onChange = resolve;
    });
  }

  async #watch(tasks: TaskGroup, logger: Logger): Promise<void> {
    const logThrottle = new LogThrottle(() => this.#probe.clock.nowMs(), hostWarningMs);
    while (!tasks.isStopped) {
      const mayWarn = logThrottle.passes("");
      const warn = (message: string, reason: string | undefined): void => {
        if (reason !== undefined && mayWarn) logger.log("warn", message, { reason });
      };
      warn("this machine waits for its cluster", this.obstacle);
      if (this.obstacle === undefined) warn("this member lacks its address", this.#absence);
      await tasks.sleep(hostPollMs);
      await this.#poll().catch((error: unknown) => warn("cannot look at this machine", errorText(error)));
      if (this.change !== undefined) this.#onChange?.();
    }
  }

  async #poll(): Promise<void> {
    const hasFiles = (): boolean => hasMemberFiles(this.#probe.disk, this.#probe.dataDir);
    this.#isBound ||= hasFiles();
    const wasBound = this.#isBound;
    const change = this.#volumeChange() ?? (await this.#ownerChange()) ?? (await this.#addressChange());
    // Otherwise the machine has become a member meanwhile.
    if (wasBound || this.obstacle !== undefined || !hasFiles()) this.#change ??= change;
  }

  #findMissingVolume(): string | undefined {
    try {
      return missingVolume(this.#probe, this.#probe.disk);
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
    const probe = this.#probe;
    if (this.#isBound) return undefined;
    if (probe.isNameDefault && probe.hostName() !== probe.name) return `the host name is now ${probe.hostName()}`;
    const path = await probe.findDirectory();
    return path && `${path} holds a member`;
  }

  async #addressChange(): Promise<string | undefined> {
    const before = this.#address;
    if (this.#probe.typedAddress !== undefined) return undefined;
    if (this.#isBound && before !== undefined) {
      if (!this.#probe.isIpAddress(before.host) || this.#probe.networks() === this.#networks) return undefined;
      // The cluster may have grown since the disk was read.
      this.#stored = before;
      this.#others = this.#others?.length === 0 ? undefined : this.#others;
    }
    // A member that has lost its address keeps its ports, which work again when the address returns.
    const address = (await this.#findAddress()) ?? before;
    return address?.host === before?.host ? undefined : `the address of this machine is now ${address?.host}`;
  }

  async #findAddress(): Promise<HostPort | undefined> {
    const networks = this.#probe.networks();
    const address = await this.#probe.findAddress({ stored: this.#stored, others: this.#others });
    if (address !== undefined) this.#networks = networks;
    return address;
  }
}
