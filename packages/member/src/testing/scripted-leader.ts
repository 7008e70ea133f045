import { type ApplyRequest, type MemberEdit, newApplyRequest, newMemberEdit, type Operation } from "@quorate/api";
import { type ClusterId, invariant, type LogFields, type MemberId, toMemberId } from "@quorate/base";
import { VirtualClock } from "@quorate/base/testing";
import { type ConfChange, ConfChangeType, type ConfChangeV2 } from "@quorate/raft";
import {
  encodeExtensionChange,
  marksIn,
  memberKey,
  ClusterMembership,
  type ExtensionRow,
  ExtensionState,
  parseMemberJson,
  profileKind,
  type StateMachine,
  type Tables,
  toJointChange,
} from "@quorate/state";
import { findOperation, RequestIds } from "@quorate/datadir";
import type { MemberContext } from "../context.ts";
import type { NotReady, Readiness } from "../membership/facts/readiness.ts";
import { type OperationRequestParts, OperationRequestHandler } from "../controllers/operations/request-handler.ts";
import { OperationDriver } from "../controllers/operations/driver.ts";
import { LeaderLog } from "../controllers/operations/leader-log.ts";
import type { PeerRpcPort } from "../options.ts";
import { partialContext } from "./context.ts";

const urlOf = (name: string): string => `http://${name}:2380`;
const hostOf = (urls: readonly string[]): string => urls[0]?.slice("http://".length, -":2380".length) ?? "";

export const edit = (action: string, member: string): MemberEdit => ({ ...newMemberEdit(), action, member });
export const add = (member: string, zone = "", action = "add"): MemberEdit => ({
  ...edit(action, member),
  zone,
  peerUrls: [urlOf(member)],
});
export const request = (edits: MemberEdit[], more: Partial<ApplyRequest> = {}): ApplyRequest => ({
  ...newApplyRequest(),
  id: "op",
  edits,
  ...more,
});

/** What the leader sees of the process at the peer URL of a member. */
interface Peer {
  /** `unknown` until the leader has met it. */
  program: "quorate" | "etcd" | "unknown";
  isConnected: boolean;
  isHealthy: boolean;
  /** Over a new connection. */
  answers: boolean;
  /** The index that it reports over a new connection. With 0, it is catching up. */
  applied: number;
  whyNotReady: NotReady | undefined;
}

export const notReady: Record<"unstarted" | "catchingUp" | "fenced", NotReady> = {
  unstarted: { kind: "unstarted", text: "has not started" },
  catchingUp: { kind: "catching-up", text: "is catching up" },
  fenced: { kind: "other", text: "is fenced" },
};

const running: Peer = {
  program: "quorate",
  isConnected: true,
  isHealthy: true,
  answers: true,
  applied: 1,
  whyNotReady: undefined,
};
export const downPeer: Partial<Peer> = {
  isConnected: false,
  isHealthy: false,
  answers: false,
  whyNotReady: { kind: "other", text: "is not connected" },
};
const unstarted: Peer = { ...running, ...downPeer, program: "unknown", whyNotReady: notReady.unstarted };

type Entry = Uint8Array | ConfChange | ConfChangeV2;
type Answer = Awaited<ReturnType<PeerRpcPort["identity"]>>;

/**
 * The parts of the leader m1 that execute operations, with real replicated state but without Raft and other members. The
 * test decides what the leader sees, and when its entries are applied.
 */
export class ScriptedLeader {
  readonly clock: VirtualClock = new VirtualClock();
  readonly node = { role: "leader", term: 2, lastIndex: 10, commit: 10, isTransferring: false };
  readonly applier = { applied: 10, appliedTerm: 2 };
  readonly options = {
    heartbeatMs: 100,
    electionMs: 1000,
    learnersMax: 1,
    advertiseClientUrls: ["http://m1:2379"] as string[],
  };
  readonly stateMachine: StateMachine;
  readonly context: MemberContext & { lead: MemberId };
  readonly parts: OperationRequestParts;
  readonly driver: OperationDriver;
  readonly requestHandler: OperationRequestHandler;
  /** The last entry of each member that Raft knows, and the databases that are being sent. By name. */
  readonly matches: Map<string, number> = new Map();
  readonly sentBytes: Map<string, { done: number; total: number }> = new Map();
  /** The requests for a leadership. A succession lists the voters that may take over. */
  readonly transfers: string[] = [];
  /** The members that were asked over a new connection. */
  readonly greeted: string[] = [];
  readonly posts: { readonly to: string; readonly body: unknown; readonly timeoutMs: number }[] = [];
  readonly lines: [level: string, text: string, fields: LogFields | undefined][] = [];
  readonly failures: unknown[] = [];
  /** Entries that are appended, but not applied. */
  readonly pending: Entry[] = [];
  /** The number of turns that were requested. */
  turns = 0;
  onPost: (to: string, body: string) => Answer | Promise<Answer> = () => ({ kind: "closed" });
  readonly #peers: Map<string, Peer> = new Map();

  /** @param words one for each member: its zone or `-`, and `?` for a learner. */
  constructor(words: string) {
    const table = { get: () => undefined, put: () => undefined, delete: () => undefined };
    const membership = new ClusterMembership(
      { cluster: table, members: table, members_removed: table } as unknown as Tables,
      9,
    );
    this.stateMachine = { membership, extension: new ExtensionState(() => false) } as StateMachine;
    for (const [at, word] of words.split(" ").entries()) {
      this.addMember(`m${at + 1}`, word.includes("?"));
      this.start(`m${at + 1}`, word.replace(/[-?]/g, ""));
    }
    this.context = this.#context();
    const readiness: Pick<Readiness, "isHealthy" | "whyNotReady"> & { links: Pick<Readiness["links"], "cutFrom"> } = {
      links: { cutFrom: () => [] },
      isHealthy: (id) => this.#peerOf(id).isHealthy,
      whyNotReady: (id, applied) => this.#peerOf(id).whyNotReady ?? (applied === 0 ? notReady.catchingUp : undefined),
    };
    const log = new LeaderLog(this.context, this.applier, {
      extensionEntry: (rows: readonly ExtensionRow[]) => encodeExtensionChange({ rows }),
    });
    const beginTransfer = (mayLead?: (id: MemberId) => boolean): MemberId | undefined => {
      const successors = membership.confState().voters.filter((id) => id !== this.context.localId && mayLead?.(id));
      if (successors.length > 0) this.transfers.push(this.#names(successors));
      return successors[0];
    };
    this.driver = new OperationDriver(this.context, log, readiness as Readiness, { beginTransfer });
    const catchUps = { reportOn: () => undefined, progressOf: (id: MemberId) => this.sentBytes.get(this.#nameOf(id)) };
    this.parts = { driver: this.driver, log, readiness: readiness as Readiness, catchUps };
    this.requestHandler = new OperationRequestHandler(this.context, this.parts);
  }

  #context(): MemberContext {
    const { clock, stateMachine, options } = this;
    const localId = this.idOf("m1");
    const clusterId = 0xc1n as ClusterId;
    const append = (entry: Entry): void => {
      this.pending.push(entry);
      this.node.lastIndex += 1;
    };
    const node = Object.assign(this.node, {
      propose: (entries: Uint8Array[]) => entries.forEach(append),
      proposeConfChange: append,
      transferLeader: (id: MemberId) => this.transfers.push(`claim by ${this.#nameOf(id)}`),
      status: () => ({ progress: [...this.matches].map(([name, match]) => ({ id: this.idOf(name), match })) }),
    });
    const identity = {
      peer: (id: MemberId) => {
        const { program } = this.#peerOf(id);
        if (program === "quorate") return { trust: "trusted", handshake: { features: ["operations"] } };
        return { trust: program === "etcd" ? "etcd" : "unknown" };
      },
      exchangeHandshakes: async (urls: readonly string[]) => {
        const name = hostOf(urls);
        this.greeted.push(name);
        const { answers, applied } = this.peer(name);
        return answers
          ? { kind: "handshake", handshake: { clusterId, id: this.idOf(name), disk: {}, applied } }
          : { kind: "closed" };
      },
    };
    const post = async (urls: readonly string[], body: string, timeoutMs: number): Promise<Answer> => {
      this.posts.push({ to: hostOf(urls), body: JSON.parse(body) as unknown, timeoutMs });
      return await this.onPost(hostOf(urls), body);
    };
    return partialContext({
      ...{ clock, options, localId, clusterId, node, lead: localId, membership: stateMachine.membership },
      storage: { stateMachine, identity: { record: { peers: new Map() } } },
      identity: identity as never,
      peerRpc: { identity: post } as PeerRpcPort,
      link: {
        dialError: () => undefined,
        activeSince: (id: MemberId) => Number(id !== localId && this.#peerOf(id).isConnected),
      },
      logger: { log: (level, text, fields) => void this.lines.push([level, text, fields]) },
      ids: new RequestIds(localId, 0),
      schedule: () => void (this.turns += 1),
      fail: (error) => void this.failures.push(error),
    });
  }

  #nameOf(id: MemberId): string {
    return hostOf(this.stateMachine.membership.get(id)?.peerUrls ?? []);
  }

  #names(ids: readonly MemberId[]): string {
    return ids
      .map((id) => this.#nameOf(id))
      .sort()
      .join();
  }

  #peerOf(id: MemberId): Peer {
    return this.peer(this.#nameOf(id));
  }

  idOf(name: string): MemberId {
    const member = this.stateMachine.membership.list().find(({ peerUrls }) => hostOf(peerUrls) === name);
    invariant(member !== undefined, `there is no member ${name}`);
    return member.id;
  }

  /** Changes what the leader sees of a member. */
  peer(name: string, changes: Partial<Peer> = {}): Peer {
    this.#peers.set(name, { ...(this.#peers.get(name) ?? unstarted), ...changes });
    return this.#peers.get(name) as Peer;
  }

  /** Adds a member outside of an operation. The ID of m2 is 0x102. */
  addMember(name: string, isLearner: boolean): void {
    const id = toMemberId(0x100n + BigInt(name.slice(1)));
    const record = { id, name: "", peerUrls: [urlOf(name)], clientUrls: [], isLearner };
    const type = isLearner ? ConfChangeType.addLearnerNode : ConfChangeType.addNode;
    this.stateMachine.membership.apply({ type, nodeId: id, member: { record, isPromote: false } });
  }

  /** Lets a member run, and publish its name and zone. */
  start(name: string, zone = "", changes: Partial<Peer> = {}): void {
    const id = this.idOf(name);
    this.stateMachine.membership.setAttributes(id, name, []);
    this.stateMachine.extension.put(
      memberKey(profileKind, id),
      JSON.stringify({ zone, features: [] }),
      this.node.lastIndex,
    );
    this.peer(name, { ...running, ...changes });
  }

  /** The operation `op` as applied. */
  get operation(): Operation {
    const operation = findOperation(this.stateMachine.extension, "op");
    invariant(operation !== undefined, "there is no operation");
    return operation;
  }

  get waitingFor(): string {
    return this.driver.waitingFor(this.operation);
  }

  /** Stores the operation `op`, and takes no step. */
  begin(edits: MemberEdit[], more: Partial<ApplyRequest> = {}): void {
    this.requestHandler.start(request(edits, more));
    this.apply();
  }

  /** Applies the pending entries. Returns a text for each. */
  apply(): string[] {
    return this.pending.splice(0).map((entry) => {
      this.applier.applied += 1;
      if (!(entry instanceof Uint8Array))
        return "changes" in entry ? this.#applyJoint(entry) : this.#applySingle(entry);
      this.stateMachine.extension.apply(entry, this.applier.applied);
      const { state = "", ending = "" } = findOperation(this.stateMachine.extension, "") ?? {};
      return ending === "" ? state : `ending as ${ending}`;
    });
  }

  #applySingle({ type, nodeId, context }: ConfChange): string {
    invariant(marksIn(context).isStep === true, "a step is not marked as one");
    const name = this.#nameOf(nodeId);
    const member = type === ConfChangeType.removeNode ? undefined : parseMemberJson(context);
    invariant(member === undefined || member.record.isLearner !== member.isPromote, "a new member is no learner");
    const { kind } = this.stateMachine.membership.apply({ type, nodeId, member });
    return `${kind} ${name || this.#nameOf(nodeId)}`;
  }

  #applyJoint(entry: ConfChangeV2): string {
    const change = toJointChange(entry);
    invariant(change !== undefined && this.stateMachine.membership.allowsJoint(change), "a joint change does not fit");
    this.stateMachine.membership.applyJoint(change);
    if (change.kind === "learner") return `added ${this.#nameOf(change.member.id)} above the limit`;
    if (change.kind === "leave") return change.isForced ? "forced leave" : "leave";
    return `enter +${this.#names(change.promoted)} ~${this.#names(change.demoted)} -${this.#names(change.removed)}`;
  }

  /** Lets `ms` pass, and gives the driver one tick. Returns the texts of its entries, and applies them. */
  async tick(ms = 0): Promise<string[]> {
    await this.clock.advance(ms);
    this.driver.advance();
    await this.clock.settle();
    return this.apply();
  }

  /** Repeats `tick` until the driver waits. */
  async run(ms = 0): Promise<string[]> {
    const entries = await this.tick(ms);
    return entries.length === 0 ? [] : [...entries, ...(await this.run())];
  }
}
