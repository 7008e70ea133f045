/** A machine that runs no member yet. It answers on its ports, and with `quorate start` it obeys `quorate init`. */
import { hexId, sleepOn } from "@quorate/base";
import {
  type ReportFromUrl,
  callersMax,
  clusterOf,
  clustersIn,
  handshakeSchema,
  isOfOtherService,
  type JoinerInfo,
  type LeaseAnswer,
  type MemberOptions,
  type AdminResponse,
  type ParsedRequest,
  parseRequest,
  type PeersPort,
  reach,
  discoverPeers,
  unreachableError,
  type WaitingHost,
  type WaitingReport,
} from "@quorate/member";
import {
  type FormerMember,
  fromJson,
  isKnownAsStopped,
  type RemoteMember,
  toJson,
  whyNoQuarantine,
} from "@quorate/datadir";
import { isAtOneOf } from "./belonging.ts";
import { hasClusterVersion } from "./bootstrap.ts";
import type { MachineMemory } from "./machine-state.ts";
import type { PeersFacts } from "./peers-decision.ts";
import { Reservations } from "./reservations.ts";
import type { StartPorts } from "./start-ports.ts";
import type { Vacancy } from "./vacant-directory.ts";

/** The directory of a machine that waits. */
export interface WatchedDirectory extends Vacancy {
  /** Looks at the disk again. True if the condition may no longer hold, for example after a volume was mounted. */
  hasChanged(): boolean;
}

const notQuorateStart: AdminResponse = {
  kind: "refused",
  why: "it does not run quorate start, and waits for an existing cluster",
};

/** Returns the peer URLs of the member that asks. */
function callerUrlsIn(parsed: ParsedRequest | undefined): readonly string[] {
  if (parsed?.kind === "handshake") return parsed.request.peerUrls;
  return parsed?.kind === "report" ? (parsed.request.from ?? []) : [];
}

export class WaitingMachine implements WaitingHost {
  reason = "It is asking its seed peers.";
  awaitsBootstrap = false;
  /** Handles the admin calls of `quorate init`. Undefined unless the machine runs `quorate start`. */
  readonly reservations: Reservations | undefined;
  readonly directory: WatchedDirectory;
  /** See `MachineMemory`. */
  removed: FormerMember | undefined;
  readonly #peers: PeersPort | undefined;
  readonly #hasServed: boolean;
  readonly #options: MemberOptions;
  readonly #ports: StartPorts;
  #token: string | undefined;
  #rounds = 0;
  #listening: { close(): Promise<void> } | undefined;
  #seedPeers: readonly string[] = [];
  /** The URLs from `--peers` that have led to a pod of another Service in the last round. */
  #misleading: readonly string[] = [];
  /** The URLs of members that have called here, or that a former member knew. `--peers` may not have them. */
  #callers: readonly string[];

  constructor(options: MemberOptions, ports: StartPorts, directory: WatchedDirectory, memory?: MachineMemory) {
    this.#options = options;
    this.#ports = ports;
    this.#callers = directory.seedPeers ?? [];
    this.directory = directory;
    this.removed = memory?.removed;
    this.#hasServed = memory?.hasServed === true;
    this.#peers = ports.mode.kind === "start" ? ports.mode.peers : undefined;
    this.reservations = this.#peers && new Reservations(options, ports, this.#peers);
  }

  /** Names this process, so that others can check that they reach it. */
  get token(): string {
    this.#token ??= hexId(this.#ports.random.u64());
    return this.#token;
  }

  get joiner(): JoinerInfo {
    const { name, advertisePeerUrls: peerUrls, reserve } = this.#options;
    const peers = this.#peers;
    const start = peers && {
      token: this.token,
      former: this.directory.former ?? this.removed,
      // A member that is removed while it runs is about to be stopped, and must not undo its removal.
      rejoinsRemoved: peers.rejoinsRemoved && !this.#hasServed,
      obstacle:
        this.directory.condition === "empty" ? undefined : whyNoQuarantine(this.#ports.disk, this.#options.dataDir),
      isLeaving: this.directory.leaving !== undefined,
    };
    return { name, peerUrls, start, isStandby: reserve === "standby" };
  }

  /** Opens the ports, unless they are open. */
  async listen(): Promise<void> {
    if (this.#listening !== undefined) return;
    // `quorate init` must learn the seed peers from the first report on.
    this.#seedPeers = (await this.#peers?.seedPeers()) ?? [];
    this.#listening = await this.#ports.listen?.(this);
  }

  async close(): Promise<void> {
    await this.#listening?.close();
  }

  /** @throws KvError if this machine does not reach its own peer URLs. */
  async checkItself(): Promise<void> {
    const { why, isLate } = await reach(this.#ports.rpc, this.#options.advertisePeerUrls, this.token);
    if (why !== "") throw unreachableError([{ why: `This machine cannot reach ${why}`, isLate }]);
  }

  /** Returns why the cluster version is unknown, if it is. @throws BootError if it is too new. */
  async checkVersion(members: readonly RemoteMember[]): Promise<string | undefined> {
    const isOwn = (url: string): boolean => this.#options.advertisePeerUrls.includes(url);
    const started = members.filter(({ name, peerUrls }) => name !== "" && !peerUrls.some(isOwn));
    if (await hasClusterVersion(this.#options, this.#ports, started)) return undefined;
    const urls = started.flatMap(({ peerUrls }) => peerUrls).join(", ");
    return `No member has told the cluster version at ${urls}. Check that this machine reaches these URLs, and its TLS flags for peers.`;
  }

  /** Ends a wait early, with undefined, when `quorate init` has decided. */
  #unlessDecided<T>(wait: () => Promise<T>): Promise<T | undefined> {
    const { reservations } = this;
    return new Promise((resolve, reject) => {
      if (reservations?.reservation?.isDecided === true) return resolve(undefined);
      if (reservations !== undefined) reservations.onDecided = () => resolve(undefined);
      wait().then(resolve, reject);
    });
  }

  async #askSeedPeers(peers: PeersPort): Promise<ReportFromUrl[]> {
    const listed = await peers.seedPeers();
    this.#seedPeers = listed.filter((url) => !this.#misleading.includes(url));
    const initialMembers = this.reservations?.reservation?.initialMembers.flatMap(({ peerUrls }) => peerUrls) ?? [];
    const urls = [...listed, ...this.#callers, ...initialMembers];
    const reports = await discoverPeers(this.#ports.rpc, urls, { joiner: this.joiner, trust: true });
    const ofOtherServices = reports.filter((one) =>
      isOfOtherService(this.#options.advertisePeerUrls, peers.hosts ?? [], one),
    );
    this.#misleading = listed.filter((url) => ofOtherServices.some((one) => isAtOneOf(one, [url])));
    this.#seedPeers = listed.filter((url) => !this.#misleading.includes(url));
    return reports;
  }

  async facts(peers: PeersPort): Promise<PeersFacts> {
    const reports = (await this.#unlessDecided(() => this.#askSeedPeers(peers))) ?? [];
    const reservedId = this.reservations?.reservation && clusterOf(this.reservations.reservation).clusterId;
    // With `quorate init`, an operator has named this machine for the new cluster.
    if (clustersIn(reports).some(({ clusterId }) => clusterId === reservedId)) this.removed = undefined;
    return {
      condition: this.directory.condition,
      name: this.#options.name,
      peerUrls: this.#options.advertisePeerUrls,
      peers: this.#seedPeers,
      callers: this.#callers,
      removed: this.directory.handshake === undefined ? undefined : fromJson(handshakeSchema, this.directory.handshake),
      hadStopped: this.directory.condition === "damaged" && isKnownAsStopped(this.#ports.disk, this.#options.dataDir),
      rounds: ++this.#rounds,
      leaving: this.directory.leaving,
      reservation: this.reservations?.reservation,
      isInitActive: this.reservations?.isActive === true,
      quarantineObstacle: whyNoQuarantine(this.#ports.disk, this.#options.dataDir),
      trust: this.#options.clusterKey?.trust(),
      reports,
    };
  }

  async pause(ms: number): Promise<void> {
    if (this.reservations !== undefined) this.reservations.isApplying = false;
    await this.#unlessDecided(() => sleepOn(this.#ports.clock, ms));
  }

  #report(): WaitingReport {
    const { name, zone = "", reserve, advertisePeerUrls: peerUrls } = this.#options;
    return {
      kind: "waiting",
      token: this.token,
      name,
      zone,
      isStandby: reserve === "standby",
      peerUrls,
      peers: this.#seedPeers,
      seedPeers: [...this.#seedPeers, ...this.#callers],
      condition: this.directory.condition,
      reservation: this.reservations?.reservation,
    };
  }

  #obey(parsed: ParsedRequest | undefined): Promise<AdminResponse> | AdminResponse | undefined {
    const { reservations } = this;
    if (reservations === undefined) return parsed?.kind === "reservation" ? notQuorateStart : undefined;
    if (this.directory.condition !== "empty") return undefined;
    if (parsed?.kind === "seal") return reservations.seal(parsed.request.id, parsed.request.sha256);
    if (parsed?.kind === "bootstrap") return reservations.decide(parsed.request.id);
    if (parsed?.kind !== "reservation") return undefined;
    const { replaces, ...plan } = parsed.request;
    return reservations.accept(plan, replaces);
  }

  /**
   * Executes an admin call of `quorate init`, and answers any other request with the report, whose token identifies this
   * process.
   */
  async answer(body: string): Promise<string> {
    // For the caller, an answer without a report means that the machine is starting.
    if (this.directory.hasChanged()) return toJson({});
    const parsed = parseRequest(body);
    this.#callers = [...new Set([...this.#callers, ...callerUrlsIn(parsed)])].slice(-callersMax);
    return toJson((await this.#obey(parsed)) ?? this.#report());
  }

  async receive(chunk: Uint8Array): Promise<LeaseAnswer> {
    const reply = (await this.reservations?.receive(chunk)) ?? notQuorateStart;
    return reply.kind === "done" ? { status: 200, body: "" } : { status: 409, body: reply.why };
  }
}
