import type { LogEnd } from "@quorate/api";
import { type LogIndex, type MemberId, noMember, type Term } from "@quorate/base";
import type { Member } from "@quorate/member";
import { type Message, MessageType } from "@quorate/raft";
import type { SimNode } from "../machine/node.ts";
import { type Reachability, meetingUs } from "./reachability.ts";
import { type DataFacts, isLaterDisk, knowsAnotherDisk } from "./data-facts.ts";
import { isBehind, type Origin } from "./timeline-tree.ts";

/** The highest term in which a member has voted or followed, and the highest entry that it has acknowledged. */
interface Promised {
  readonly term: Term;
  readonly entry: LogEnd;
}

/** A process whose directory may lack what its member has promised before. */
interface Forgetful {
  readonly promised: Promised;
  /** Members that had all of it when the process started. */
  readonly informed: readonly SimNode[];
  /** Directories that had its entries and had reached its term at that time. */
  readonly holders: readonly DataFacts[];
}

/** A request for votes. */
interface Campaign {
  readonly node: SimNode;
  readonly last: LogEnd;
  /** The votes that no rule could have prevented, each with the reason if it breaks a promise. */
  readonly votes: Map<MemberId, string | undefined>;
}

const emptyLog: LogEnd = { term: 0, index: 0 };

/** What the judgement needs of the world. */
export interface LossWorld {
  readonly nodes: readonly SimNode[];
  readonly reachability: Reachability;
  nowUs(): number;
  originOf(node: SimNode): Origin;
  allowLoss(origin: Origin, reason: string): void;
}

/**
 * Decides when a member breaks a promise of its lost data although nobody could have prevented it. Only then may
 * committed entries be lost. The decision uses faults and messages, never the opinion of a member about a disk.
 *
 * | the directory | may break a promise if |
 * | --- | --- |
 * | was rolled back block by block | no better-informed voter has stayed reachable since its start |
 * | is new, after a wipe | the other side never met the old disk, and no member that did has stayed reachable |
 * | is a copy, and its member can know that | no other voter has what it lost, or one of them has an unknowable loss itself |
 *
 * A vote counts only when its candidate is elected by such votes.
 */
export class UnknowableLosses {
  readonly #world: LossWorld;
  readonly #promised: Map<string, Promised> = new Map();
  readonly #forgetful: WeakMap<Member, Forgetful> = new WeakMap();
  readonly #campaigns: Map<string, Campaign> = new Map();
  readonly #commits: WeakMap<Member, LogIndex> = new WeakMap();
  readonly #leads: WeakMap<Member, Term> = new WeakMap();

  constructor(world: LossWorld) {
    this.#world = world;
  }

  #keyOf(node: SimNode): string {
    return `${this.#world.originOf(node).name} ${node.data.owner?.key}`;
  }

  onBoot(node: SimNode, member: Member): void {
    const promised = this.#promised.get(this.#keyOf(node));
    if (promised === undefined || (node.data.rollback === undefined && !isLaterDisk(node.data))) return;
    const voters = member.raftStatus().config.voters;
    const informed = this.#others(node, voters).filter(({ data }) => {
      // An entry of the term shows that its election is decided.
      const last = data.last ?? emptyLog;
      return data.rollback === undefined && last.term >= promised.term && !isBehind(last, promised.entry);
    });
    const holders = this.#world.nodes
      .filter(
        ({ log, data }) => log.writtenState.term >= promised.term && !isBehind(data.last ?? emptyLog, promised.entry),
      )
      .map(({ data }) => data);
    this.#forgetful.set(member, { promised, informed, holders });
  }

  /** Returns the other machines whose directory belongs to one of these members. */
  #others(node: SimNode, ids: readonly MemberId[]): SimNode[] {
    const origin = this.#world.originOf(node);
    return this.#world.nodes.filter((other) => {
      const { owner } = other.data;
      return other !== node && owner !== undefined && ids.includes(owner.id) && this.#world.originOf(other) === origin;
    });
  }

  /** A leader counts its own log for a commit. */
  onCommit(node: SimNode, member: Member): void {
    if (this.#commits.get(member) === member.committed) return;
    this.#commits.set(member, member.committed);
    this.#promise(node, member.term, node.data.last?.at(member.committed));
  }

  /** Others rely on a term of the member, or on an entry. */
  #promise(node: SimNode, term: Term, entry: LogEnd = emptyLog): void {
    const key = this.#keyOf(node);
    const old = this.#promised.get(key) ?? { term: 0, entry: emptyLog };
    if (term <= old.term && !isBehind(old.entry, entry)) return;
    this.#promised.set(key, { term: Math.max(term, old.term), entry: isBehind(old.entry, entry) ? entry : old.entry });
  }

  /** @param receiver the machine at the URL of `message.to`. */
  onSend(node: SimNode, message: Message, receiver: SimNode | undefined): void {
    const { type, term, reject } = message;
    this.noticeLeader(node);
    if (type === MessageType.vote) {
      const key = `${node.name} ${node.boots} ${term}`;
      const last = { term: message.logTerm, index: message.index };
      if (!this.#campaigns.has(key)) this.#campaigns.set(key, { node, last, votes: new Map() });
    } else if (type === MessageType.voteResp && !reject) {
      this.#onVote(node, message, this.#campaigns.get(`${receiver?.name} ${receiver?.boots} ${term}`));
      this.#promise(node, term);
    } else if ((type === MessageType.appResp && !reject) || type === MessageType.heartbeatResp) {
      if (receiver !== undefined) this.#onFollow(node, term, receiver);
      this.#promise(node, term, type === MessageType.appResp ? node.data.last?.at(message.index) : undefined);
    }
  }

  #forgetfulOf({ member }: SimNode): Forgetful | undefined {
    return member === undefined ? undefined : this.#forgetful.get(member);
  }

  #breaksPromise(node: SimNode, term: Term, candidate: LogEnd): boolean {
    const promised = this.#forgetfulOf(node)?.promised;
    return promised !== undefined && (term <= promised.term || isBehind(candidate, promised.entry));
  }

  #onVote(node: SimNode, { from, term }: Message, campaign: Campaign | undefined): void {
    if (campaign === undefined || haveMetOtherDisks(node, campaign.node)) return;
    const breaks = this.#breaksPromise(node, term, campaign.last);
    const reason = breaks ? this.#whyUnknowable(node) : undefined;
    if (!breaks || reason !== undefined) campaign.votes.set(from, reason);
  }

  /** A leader that was replaced can commit and read again with the help of a member that has forgotten this. */
  #onFollow(node: SimNode, term: Term, leader: SimNode): void {
    if (term >= (this.#forgetfulOf(node)?.promised.term ?? 0) || haveMetOtherDisks(node, leader)) return;
    const reason = this.#whyUnknowable(node);
    if (reason !== undefined) this.#world.allowLoss(this.#world.originOf(node), reason);
  }

  /** Must be called before anything that a new leader does is checked. */
  noticeLeader(node: SimNode): void {
    const { member } = node;
    if (member === undefined || this.#leads.get(member) === member.term) return;
    if (!member.isLeader && member.lead !== noMember) return;
    const { role, term, config } = member.raftStatus();
    if (role !== "leader") return;
    this.#leads.set(member, term);
    const campaign = this.#campaigns.get(`${node.name} ${node.boots} ${term}`);
    const votes = new Map(campaign?.votes);
    const breaks = this.#breaksPromise(node, term, campaign?.last ?? node.data.last ?? emptyLog);
    const own = breaks ? this.#whyUnknowable(node) : undefined;
    if (!breaks || own !== undefined) votes.set(member.id, own);
    this.#promise(node, term);
    const counted = config.voters.filter((id) => votes.has(id));
    const reason = counted.map((id) => votes.get(id)).find((text) => text !== undefined);
    if (reason === undefined || counted.length <= config.voters.length / 2) return;
    this.#world.allowLoss(this.#world.originOf(node), reason);
  }

  /** Returns why the member could not know about its loss. Undefined if it could. */
  #whyUnknowable(node: SimNode): string | undefined {
    const { data, name, member } = node;
    const forgetful = this.#forgetfulOf(node);
    if (forgetful === undefined || member === undefined) return undefined;
    const { nodes, reachability } = this.#world;
    if (isLaterDisk(data)) {
      const sinceUs = Math.max(node.bootUs, this.#world.nowUs() - meetingUs);
      const knew = nodes.filter((other) => knowsAnotherDisk(other.data, data));
      if (knew.some((other) => reachability.reachesSince(node, other, sinceUs))) return undefined;
      return `${name} was wiped, and has not met a member that knew it`;
    }
    if (data.rollback === "silent") {
      if (forgetful.informed.some((other) => reachability.reachesSince(node, other, node.bootUs))) return undefined;
      return `${name} was rolled back, and no better-informed member has stayed reachable`;
    }
    const others = this.#others(node, member.raftStatus().config.voters);
    const misleads = ({ data: theirs }: SimNode): boolean =>
      theirs.rollback === "silent" || (isLaterDisk(theirs) && !knowsAnotherDisk(data, theirs));
    const misleading = others.find(misleads);
    if (misleading !== undefined) return `${name} is a copy, and cannot know that ${misleading.name} has lost data too`;
    const hasAll = (other: SimNode): boolean => forgetful.holders.includes(other.data);
    return others.some(hasAll) ? undefined : `${name} is a copy, and no other voter has what it has lost`;
  }
}

const haveMetOtherDisks = (a: SimNode, b: SimNode): boolean =>
  knowsAnotherDisk(a.data, b.data) || knowsAnotherDisk(b.data, a.data);
