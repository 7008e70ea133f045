import { encodePutRequest, newPutRequest } from "@quorate/api";
import {
  answered,
  invariant,
  largestLimits,
  type Logger,
  type MemberId,
  newScheduler,
  SeededRandom,
  silentLogger,
  timedOut,
  utf8Encode,
} from "@quorate/base";
import { MemoryDisk, type Unsynced, VirtualClock } from "@quorate/base/testing";
import { decodeMessage, encodeMessage, type Message } from "@quorate/raft";
import { anonymous, type ApplyResult, RequestKind } from "@quorate/state";
import { ownFeatures, Storage } from "@quorate/datadir";
import { openMember } from "@quorate/machine";
import type { PeerRpcPort, MemberOptions, OutgoingDatabase, PeerLink, RemoteCluster } from "../options.ts";
import { type MemberListener, silentMemberListener } from "../listener.ts";
import { Member } from "../member.ts";
import { patientCaller, type WriteCaller } from "../requests/caller.ts";
import type { MemberStopReason } from "../stop-reason.ts";

/** Delivery time of a message. */
const deliveryMs = 1;

/** One machine of a cluster under test. Its disk keeps its content when the member stops. */
export class Node {
  readonly name: string;
  readonly disk: MemoryDisk;
  readonly url: string;
  member: Member | undefined;
  stopped: MemberStopReason | undefined;
  /** What the member tells others about its program. */
  program: { readonly server: string; readonly features?: readonly string[]; readonly release?: string } = {
    server: "3.6.14",
    features: ownFeatures,
  };

  /** A test may replace these functions, also while the member runs. */
  readonly listener: MemberListener = {
    ...silentMemberListener,
    onStop: (reason) => {
      this.stopped = reason;
      this.member = undefined;
    },
  };

  /** Nobody can call it, but it gets the messages of the members that it dials. */
  isPortClosed = false;

  /** Options for the next starts. */
  overrides: Partial<MemberOptions> = {};

  constructor(name: string, disk: MemoryDisk = new MemoryDisk()) {
    this.name = name;
    this.disk = disk;
    this.url = `http://${name}:2380`;
  }

  get running(): Member {
    invariant(this.member !== undefined, `${this.name} is not running`);
    return this.member;
  }
}

/**
 * A cluster of real members with disks in memory. The test controls the clock, and can cut connections and the power.
 */
export class MemoryCluster {
  readonly clock: VirtualClock = new VirtualClock();
  readonly nodes: Map<string, Node> = new Map();
  /** The time that a new connection takes, with its TLS handshake. */
  connectMs: number = deliveryMs;
  readonly #cuts: Set<string> = new Set();
  readonly #random: SeededRandom;
  readonly #logger: Logger;
  readonly #overrides: Partial<MemberOptions>;

  constructor(options: { seed?: number; logger?: Logger; overrides?: Partial<MemberOptions> } = {}) {
    this.#random = new SeededRandom(options.seed ?? 1);
    this.#logger = options.logger ?? silentLogger;
    this.#overrides = options.overrides ?? {};
  }

  /** Starts a new cluster of `count` members and waits for its leader. */
  static async start(
    count: number,
    options: ConstructorParameters<typeof MemoryCluster>[0] = {},
  ): Promise<MemoryCluster> {
    const cluster = new MemoryCluster(options);
    for (let i = 1; i <= count; i++) cluster.nodes.set(`m${i}`, new Node(`m${i}`));
    const names = [...cluster.nodes.keys()];
    for (const name of names) await cluster.boot(name, "new", names);
    await cluster.clock.until(() => cluster.leader() !== undefined);
    await cluster.clock.until(() => cluster.up().every((member) => member.publisher.isPublished));
    return cluster;
  }

  node(name: string): Node {
    const node = this.nodes.get(name);
    invariant(node !== undefined, `there is no member ${name}`);
    return node;
  }

  /** Returns the running members. */
  up(): Member[] {
    return [...this.nodes.values()].flatMap(({ member }) => (member === undefined ? [] : [member]));
  }

  leader(): Member | undefined {
    const leaders = this.up().filter((member) => member.isLeader);
    return leaders.sort((a, b) => b.term - a.term)[0];
  }

  nameOf(member: Member): string {
    return member.options.name;
  }

  #options(name: string, state: "new" | "existing", names: readonly string[]): MemberOptions {
    const node = this.node(name);
    return {
      name,
      dataDir: "/data",
      walDir: undefined,
      advertisePeerUrls: [node.url],
      advertiseClientUrls: [`http://${name}:2379`],
      initialCluster: new Map(names.map((other) => [other, [this.node(other).url]])),
      initialClusterState: state,
      // A machine that waits has no port here.
      bootstrapsWithMajority: true,
      initialClusterToken: "test",
      heartbeatMs: 100,
      electionMs: 1000,
      initialElectionTickAdvance: true,
      preVote: true,
      snapshotCount: 10_000,
      snapshotCatchUpEntries: 5000,
      snapshotFilesMax: 5,
      walFilesMax: 5,
      backendBatchMs: 100,
      backendBatchLimit: 10_000,
      memory: { ...largestLimits, pageCache: 16 * 1024 * 1024 },
      quotaBytes: 0,
      requestBytesMax: 1024 * 1024,
      txnOpsMax: 128,
      learnersMax: 1,
      strictReconfigCheck: true,
      serverVersion: "3.6.14",
      unsafeNoFsync: false,
      ...this.#overrides,
      ...node.overrides,
    };
  }

  /** Starts a member from its disk. Rejects if the start is refused. */
  async boot(
    name: string,
    state: "new" | "existing" = "new",
    names: readonly string[] = [...this.nodes.keys()],
  ): Promise<Member> {
    const node = this.node(name);
    const options = this.#options(name, state, names);
    const ports = {
      clock: this.clock,
      scheduler: newScheduler(this.clock),
      random: new SeededRandom(this.#random.below(2 ** 32)),
      disk: node.disk,
      logger: this.#logger,
      peerRpc: this.#peerRpc(node),
      mode: { kind: "flags" } as const,
    };
    let storage: Storage | undefined;
    let failure: unknown;
    openMember(options, ports).then(
      (opened) => {
        storage = opened;
      },
      (error: unknown) => {
        failure = error;
      },
    );
    await this.clock.until(() => storage !== undefined || failure !== undefined);
    if (storage === undefined) throw failure;
    node.stopped = undefined;
    const member = new Member(storage.options, ports, storage, this.#link(node), node.listener);
    node.member = member;
    member.start();
    return member;
  }

  /** Cuts the power of a member. Unsynced data is lost, except what `survives` selects. */
  kill(name: string, survives?: (operation: Unsynced) => boolean | number): void {
    const node = this.node(name);
    const { member } = node;
    node.member = undefined;
    if (member !== undefined) {
      member.verify();
      member.abandon();
    }
    node.disk.crash(survives);
  }

  /** Drops all messages from one member to another. */
  cut(from: string, to: string): void {
    this.#cuts.add(`${from}>${to}`);
  }

  /** Drops all messages between a member and the others. */
  isolate(name: string): void {
    for (const other of this.nodes.keys()) {
      if (other === name) continue;
      this.cut(name, other);
      this.cut(other, name);
    }
  }

  heal(): void {
    this.#cuts.clear();
  }

  #target(id: MemberId): Node | undefined {
    return [...this.nodes.values()].find(({ member }) => member?.id === id);
  }

  #reaches(from: Node, to: Node): boolean {
    return !this.#cuts.has(`${from.name}>${to.name}`);
  }

  /** Programs that announce no features have no handshakes either. */
  #runIdOf({ member, program }: Node): string | undefined {
    return program.features === undefined ? undefined : member?.identity.runId;
  }

  #link(from: Node): PeerLink {
    const startedMs = Math.max(1, this.clock.nowMs());
    return {
      addPeer: () => undefined,
      updatePeer: () => undefined,
      removePeer: () => undefined,
      send: (messages) => {
        for (const message of messages) this.#deliver(from, encodeMessage(message), message.to);
      },
      sendSnapshot: (message, database) => this.#deliverSnapshot(from, message, database),
      isReachedBy: () => !from.isPortClosed,
      activeSince: (id) => {
        const to = this.#target(id);
        return to !== undefined && this.#reaches(from, to) && this.#reaches(to, from) ? startedMs : 0;
      },
    };
  }

  #deliver(from: Node, bytes: Uint8Array, to: MemberId): void {
    const runId = this.#runIdOf(from);
    this.clock.startTimer(deliveryMs, () => {
      const node = this.#target(to);
      if (node !== undefined && this.#reaches(from, node))
        node.running.step(decodeMessage(bytes), "streamed", node.program.features && runId);
    });
  }

  #deliverSnapshot(from: Node, message: Message, database: OutgoingDatabase): void {
    const runId = this.#runIdOf(from);
    const chunks: Uint8Array[] = [];
    const source = database.chunks();
    invariant(Symbol.iterator in source, "the test disk reads databases synchronously");
    for (const chunk of source) chunks.push(chunk.slice());
    database.close();
    this.clock.startTimer(deliveryMs, () => {
      const node = this.#target(message.to);
      if (node === undefined || !this.#reaches(from, node)) {
        from.member?.reportSnapshot(message.to, false);
        return;
      }
      const failed = (): void => from.member?.reportSnapshot(message.to, false);
      try {
        const sink = node.running.receiveDatabase(message.snapshot?.metadata.index ?? 0);
        const received = async (): Promise<void> => {
          for (const chunk of chunks) await sink.write(chunk);
          await sink.commit();
        };
        received().then(() => {
          node.member?.step(decodeMessage(encodeMessage(message)), "streamed", node.program.features && runId);
          from.member?.reportSnapshot(message.to, true);
        }, failed);
      } catch {
        failed();
      }
    });
  }

  #peerRpc(from: Node): PeerRpcPort {
    const at = (urls: readonly string[]): Member | undefined => {
      const to = [...this.nodes.values()].find(({ url, member }) => member !== undefined && urls.includes(url));
      return to?.isPortClosed === false && this.#reaches(from, to) && this.#reaches(to, from) ? to.member : undefined;
    };
    const programOf = (member: Member): Node["program"] => this.node(this.nameOf(member)).program;
    return {
      members: (urls) => {
        const member = at(urls);
        if (member === undefined) return Promise.resolve({ kind: "closed" });
        const cluster: RemoteCluster = { clusterId: member.clusterId, members: member.stateMachine.membership.list() };
        return Promise.resolve(answered(cluster));
      },
      versions: (urls) => {
        const member = at(urls);
        if (member === undefined) return Promise.resolve({ kind: "closed" });
        return Promise.resolve(
          answered({ ...programOf(member), cluster: member.stateMachine.membership.clusterVersion }),
        );
      },
      identity: async (urls, body, timeoutMs) => {
        await new Promise<void>((resolve) => this.clock.startTimer(Math.min(this.connectMs, timeoutMs), resolve));
        if (this.connectMs > timeoutMs) return timedOut(timeoutMs, true);
        const member = at(urls);
        if (member === undefined) return { kind: "closed" };
        if (programOf(member).features === undefined || from.program.features === undefined)
          return answered({ status: 404, body: "" });
        const as = ({ release }: Node["program"], json: string): string =>
          release === undefined ? json : json.replace(/(?<="release":")[^"]*/, release);
        const answer = await member.answerIdentity(as(from.program, body));
        return answered({ status: answer === undefined ? 400 : 200, body: as(programOf(member), answer ?? "") });
      },
      sameUrls: (a, b) =>
        Promise.resolve(a.join() === b.join() ? { same: true } : { same: false, reason: `${a.join()} != ${b.join()}` }),
      runsAs: (urls, { clusterId, memberId }) =>
        Promise.resolve(answered(at(urls)?.id === memberId && at(urls)?.clusterId === clusterId)),
      promote: async (urls, id) => {
        try {
          await at(urls)?.changes.promoteAsLeader(id);
          return { status: 200, body: "" };
        } catch (error) {
          return { status: 412, body: String(error) };
        }
      },
      lease: (urls, path, body) => {
        const member = at(urls);
        if (member === undefined) return Promise.reject(new Error("no member answers"));
        return member.leases.answer(path, body);
      },
    };
  }

  /** Proposes a put at `member`, and resolves with its outcome. */
  put(member: Member, key: string, value: string, caller: WriteCaller = patientCaller): Promise<ApplyResult> {
    const body = encodePutRequest({ ...newPutRequest(), key: utf8Encode(key), value: utf8Encode(value) });
    return new Promise((resolve, reject) => {
      member.propose(RequestKind.put, body, { settle: resolve, fail: reject, caller }, anonymous);
    });
  }

  /** Runs the clock until `promise` has settled. Returns its value or throws its error. */
  async settle<T>(promise: Promise<T>, limitMs = 30_000): Promise<T> {
    let state: { readonly value: T } | { readonly error: unknown } | undefined;
    promise.then(
      (value) => {
        state = { value };
      },
      (error: unknown) => {
        state = { error };
      },
    );
    await this.clock.until(() => state !== undefined, limitMs);
    const settled = state as { readonly value: T } | { readonly error: unknown } | undefined;
    invariant(settled !== undefined, "the promise has not settled");
    if ("error" in settled) throw settled.error;
    return settled.value;
  }

  /** Returns the revision and hash of each running member. */
  async hashes(): Promise<string[]> {
    const found: string[] = [];
    for (const member of this.up()) {
      const { hash, hashRevision } = await this.settle(member.storage.hashKv(0));
      found.push(`${hashRevision}:${hash}`);
    }
    return found;
  }
}
