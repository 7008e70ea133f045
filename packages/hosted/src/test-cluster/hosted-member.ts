/** One member of a test cluster: the real server, with memory as its disk, behind relays. */
import { type Call, errorText, hexId, MemoryDisk } from "@quorate/base";
import { type MachineExit, supervise } from "@quorate/machine";
import type { Member } from "@quorate/member";
import type { RemoteMember } from "@quorate/datadir";
import { type TlsPolicy, ZapLogger } from "@quorate/platform";
import { QuorateServer, runJob, type ServerOverrides } from "@quorate/server";
import { configure, toFlags } from "../configure.ts";
import { PausableClock } from "./pausable-clock.ts";
import { Relay, type RelayState } from "./relay.ts";

/** What the members of a cluster share. */
export interface ClusterSetUp {
  readonly members: readonly HostedMember[];
  readonly token: string;
  readonly tls: TlsPolicy | undefined;
  onWrite(member: HostedMember, call: Call): void;
}

/** Half of the usual times. All members share a thread, so a busy machine delays them together. */
const timing = { "heartbeat-interval": 50, "election-timeout": 500 };

const newDisk = (): MemoryDisk => new MemoryDisk({ wallMs: () => Date.now() });

export class HostedMember {
  readonly name: string;
  /** Members reach each other only on the same side. */
  partitionId = 0;
  /** The others know another disk of this member. */
  mustRejoin = false;
  /** The member has its vote, and serves clients. */
  isServing = false;
  /** Why the member has stopped by itself, or its last error. */
  problem = "";
  readonly #cluster: ClusterSetUp;
  #disk: MemoryDisk = newDisk();
  #clock: PausableClock = new PausableClock();
  #server: QuorateServer | undefined;
  /** The member runs or starts. */
  #isUp = false;
  #stopped: Promise<void> = Promise.resolve();
  #shutDown: () => void = () => undefined;
  /** Undefined until `listen`. */
  #front: { readonly clients: Relay; readonly peers: Relay } | undefined;
  /** The relay through which this member reaches each other one. */
  readonly #links: Map<HostedMember, Relay> = new Map();

  constructor(name: string, cluster: ClusterSetUp) {
    this.name = name;
    this.#cluster = cluster;
  }

  async listen(): Promise<void> {
    const clients = await Relay.open(() => ({ port: this.#server?.ports.client, isHeld: this.isPaused }));
    const peers = await Relay.open(() => ({ port: this.#server?.ports.peer, isHeld: this.isPaused }));
    this.#front = { clients, peers };
    for (const to of this.#cluster.members) {
      const state = (): RelayState => ({
        port: this.#isUp ? to.#server?.ports.peer : undefined,
        isHeld: this.isPaused || to.isPaused || this.partitionId !== to.partitionId,
      });
      if (to !== this) this.#links.set(to, await Relay.open(state));
    }
  }

  get isUp(): boolean {
    return this.#isUp;
  }

  get isPaused(): boolean {
    return this.#clock.isPaused;
  }

  get core(): Member | undefined {
    return this.#server?.member;
  }

  /** The members that have joined from outside, as this member knows them. */
  #guests(): readonly RemoteMember[] {
    const isHosted = (urls: readonly string[]): boolean =>
      this.#cluster.members.some(({ peerUrl }) => urls.includes(peerUrl));
    return this.core?.stateMachine.membership.list().filter(({ peerUrls }) => !isHosted(peerUrls)) ?? [];
  }

  get followsGuest(): boolean {
    return this.#guests().some(({ id }) => id === this.core?.lead);
  }

  /** Returns the names of the guests that run. */
  connectedGuests(): string[] {
    return this.#guests()
      .filter(({ id }) => this.#server?.isConnected(id))
      .map(({ id, name }) => name || hexId(id));
  }

  get endpoint(): string {
    return this.#clientUrl(this.#front?.clients.port);
  }

  /** The address without the relay. */
  get directEndpoint(): string {
    return this.#clientUrl(this.#server?.ports.client);
  }

  #clientUrl(port = 0): string {
    return `${this.#cluster.tls === undefined ? "http" : "https"}://127.0.0.1:${port}`;
  }

  get peerUrl(): string {
    return `http://127.0.0.1:${this.#front?.peers.port}`;
  }

  #flags(): string[] {
    const { members, token, tls } = this.#cluster;
    return toFlags({
      ...timing,
      name: this.name,
      "data-dir": `/quorate-test/${token}/${this.name}`,
      "listen-client-urls": this.#clientUrl(),
      "advertise-client-urls": this.endpoint,
      "listen-peer-urls": "http://127.0.0.1:0",
      "initial-advertise-peer-urls": this.peerUrl,
      "initial-cluster": members.map((member) => `${member.name}=${member.peerUrl}`).join(),
      "initial-cluster-token": token,
      // The token is new, so no member has data of this cluster.
      "bootstrap-with-majority": "true",
      "initial-cluster-state": this.mustRejoin ? "existing" : "new",
      rejoin: String(this.mustRejoin),
      // The flag only permits the https URL. The certificate is in memory.
      "auto-tls": String(tls !== undefined),
      "bcrypt-cost": 4,
    });
  }

  #surroundings(): ServerOverrides {
    const { tls } = this.#cluster;
    return {
      clock: this.#clock,
      disk: this.#disk,
      openTls: async () => ({ client: tls, metrics: tls, peer: undefined }),
      portFor: (port) => [...this.#links].find(([to]) => to.#front?.peers.port === port)?.[1].port ?? port,
      // With the lowest cost, a hash takes a millisecond.
      startPasswordThread: async () => ({ run: async (job) => runJob(job), close: () => undefined }),
      onWrite: (call) => this.#cluster.onWrite(this, call),
    };
  }

  /** Returns before the member serves. */
  async start(): Promise<void> {
    await this.#stopped;
    const output = { write: (line: string): void => void (this.problem = line.trim()), close: (): void => undefined };
    const logger = new ZapLogger(output, { level: "error", format: "json" });
    await new Promise<void>((onStarted, onFailed) => {
      const onExit = (exit: MachineExit): void => {
        if (exit.kind === "shutdown") return;
        this.problem = "error" in exit ? errorText(exit.error) : `it has stopped: ${exit.kind}`;
        if (exit.kind !== "start-failed") return;
        this.#isUp = false;
        onFailed(new Error(`${this.name} did not start: ${this.problem}`, { cause: exit.error }));
      };
      supervise({
        mode: "flags",
        logger,
        shutdown: new Promise((resolve) => {
          this.#shutDown = resolve;
        }),
        onStart: () => {
          this.#isUp = true;
          this.problem = "";
        },
        configure: async () => undefined,
        setUp: () => QuorateServer.setUp(configure(this.#flags()).config, logger, this.#surroundings()),
        serve: async (server) => {
          this.#server = server;
          onStarted();
          await server.serveClients();
          if (this.#server !== server) return;
          this.isServing = true;
          this.mustRejoin = false;
        },
        stop: (server) => (this.#server === server ? this.#abandon() : this.#stopped),
        report: onExit,
      }).catch(onFailed);
    });
  }

  kill(): Promise<void> {
    if (this.#server !== undefined) this.#shutDown();
    return this.#abandon();
  }

  /** Nobody hears of the member any more. Then it is cleaned up. */
  #abandon(): Promise<void> {
    const server = this.#server;
    if (server === undefined) return this.#stopped;
    this.#server = undefined;
    this.#isUp = false;
    this.isServing = false;
    server.member.abandon();
    this.#clock.resume();
    this.#clock = new PausableClock();
    this.updateNetwork();
    // Otherwise the others would learn this from a closed port.
    for (const other of this.#links.keys()) {
      if (other.partitionId === this.partitionId && !other.isPaused) other.core?.reportGone(server.member.id);
    }
    this.#stopped = server.close().catch(() => undefined);
    return this.#stopped;
  }

  /** Call this after `kill`. */
  wipe(): void {
    this.#disk = newDisk();
    this.mustRejoin = true;
  }

  pause(isPaused: boolean): void {
    if (isPaused) this.#clock.pause();
    else this.#clock.resume();
    this.updateNetwork();
  }

  /** Lets all relays of the cluster follow the state of their members. */
  updateNetwork(): void {
    for (const member of this.#cluster.members) {
      for (const relay of [member.#front?.clients, member.#front?.peers, ...member.#links.values()]) relay?.update();
    }
  }

  /** Breaks the connection of a call. Returns false if it has not come through the relay. */
  disconnect({ peer }: Call): boolean {
    return this.#front?.clients.breakFrom(peer.port) === true;
  }
}
