import { compareIds, emptyBytes, errorText, type MemberId } from "@quorate/base";
import {
  type ConfChange,
  type ConfChangeSingle,
  type ConfChangeTransition,
  type ConfChangeType,
  type ConfChangeV2,
  type Entry,
  EntryType,
  emptyConfState,
  encodeConfChange,
  type Message,
  MessageType,
  newMessage,
} from "@quorate/raft";
import { type Command, idOf, Op, type ScheduleConfig } from "./commands.ts";
import { holds, newDisk } from "./disk.ts";
import { heal, votesIn } from "./healing.ts";
import { Judge } from "./judge.ts";
import type { Library } from "./library.ts";
import { Node } from "./node.ts";

/** One Raft group with members of Quorate and of the library, and the messages between them. */
export class Cluster {
  readonly library: Library;
  readonly config: ScheduleConfig;
  readonly judge: Judge;
  readonly nodes: readonly Node[];
  readonly network: Message[] = [];
  /** The commands that were executed. */
  readonly commands: Command[] = [];
  /** The first objection of the judge, error of our core, or panic of the library. */
  violation: string | undefined;
  /** Counts proposals, so that each one is different. */
  #proposed = 0;

  constructor(library: Library, config: ScheduleConfig) {
    this.library = library;
    this.config = config;
    const { members, voters, learners } = config;
    const ids = Array.from({ length: members }, (_, i) => this.id(i + 1));
    const conf = {
      ...emptyConfState,
      voters: ids.slice(0, voters).sort(compareIds),
      learners: ids.slice(voters, voters + learners).sort(compareIds),
    };
    this.judge = new Judge(library, conf);
    this.nodes = ids.map((_, i) => new Node(this, i + 1, newDisk(i < voters + learners ? conf : emptyConfState)));
  }

  id(number: number): MemberId {
    return idOf(this.config, number);
  }

  /** Returns the number of the member with this ID. */
  numberOf(id: MemberId): number {
    return this.nodes.findIndex((node) => node.id === id) + 1;
  }

  node(id: MemberId): Node {
    return this.nodes[this.numberOf(id) - 1] as Node;
  }

  /** Executes one command, unless the schedule has already failed. */
  run(command: Command): void {
    if (this.violation !== undefined) return;
    this.commands.push(command);
    try {
      this.#execute(command);
      for (const { raw, isLibrary } of this.nodes) this.judge.observe(raw, isLibrary);
    } catch (error) {
      this.violation = errorText(error);
    }
  }

  #execute(command: Command): unknown {
    const [op, first = 0, a = 0, b = 0, c = 0, d = 0] = command;
    const node = this.nodes[first - 1] as Node;
    switch (op as Op) {
      case Op.tick:
        return node.raw.tick();
      case Op.campaign:
        return node.raw.campaign();
      case Op.propose:
        return node.raw.propose(this.#proposals(a, b));
      case Op.change:
        return node.raw.proposeConfChange(this.#change(command.slice(2)));
      case Op.read:
        return node.raw.readIndex(this.judge.beginRead());
      case Op.transfer:
        return node.raw.transferLeader(this.id(a));
      case Op.unreachable:
        return node.raw.reportUnreachable(this.id(a));
      case Op.snapStatus:
        return node.raw.reportSnapshot(this.id(a), b !== 0);
      case Op.forget:
        return node.raw.forgetLeader();
      case Op.ready:
        return node.takeBatch();
      case Op.append:
        return node.finishAppend();
      case Op.apply:
        return node.finishApply();
      case Op.deliver:
        return this.#deliver(first, a);
      case Op.compact:
        return node.compact(a);
      case Op.crash:
        node.cutPower(a, b);
        if (d > 0) this.#maybeLoseEntries(node, d);
        return node.restart(c !== 0);
      case Op.snapshots:
        node.offersSnapshots = a !== 0;
        return;
      case Op.inject:
        return node.step(this.#injected(node.id, this.id(a), command.slice(3)));
      case Op.snapshotWithoutMember:
        return this.#snapshotWithoutMember(node, this.nodes[a - 1] as Node, b);
      case Op.heal:
        return heal(this);
    }
  }

  #deliver(position: number, outcome: number): void {
    if (this.network.length === 0) return;
    const at = position % this.network.length;
    const message = this.network[at] as Message;
    if (outcome !== 1) this.network.splice(at, 1);
    if (outcome !== 2) this.node(message.to).step(message);
  }

  /** Raft survives the loss of durable entries only if they change no members, and all other voters have them. */
  #maybeLoseEntries(node: Node, count: number): void {
    const { index: applied, confState } = node.state.metadata;
    const others = this.nodes.filter((other) => other !== node && votesIn(confState, other.id));
    const isSafe = ({ type, index, term }: Entry): boolean =>
      type === EntryType.normal &&
      index <= Math.min(applied, node.disk.hardState.commit) &&
      others.every(({ disk }) => holds(disk, index, term));
    const lost = node.disk.entries.slice(-count);
    if (node.isLibrary || others.length === 0 || lost.length === 0 || !lost.every(isSafe)) return;
    node.loseEntries(lost.length);
    this.judge.counts["losses of durable entries"] += 1;
  }

  #proposals(count: number, size: number): Uint8Array[] {
    return Array.from({ length: count }, () => {
      this.#proposed += 1;
      return Uint8Array.from({ length: size }, (_, at) => (this.#proposed + at) & 0xff);
    });
  }

  #change([form, transition, ...changes]: readonly number[]): ConfChange | ConfChangeV2 {
    const singles: ConfChangeSingle[] = [];
    for (let i = 0; i + 1 < changes.length; i += 2) {
      singles.push({ type: changes[i] as ConfChangeType, nodeId: this.id(changes[i + 1] as number) });
    }
    const [single] = singles;
    if (form === 1 && single !== undefined) return { id: 1n, ...single, context: emptyBytes };
    return { transition: transition as ConfChangeTransition, changes: singles, context: emptyBytes };
  }

  /** A proposal from another member: bytes, changes, and invalid entries. */
  #injected(to: MemberId, from: MemberId, kinds: readonly number[]): Message {
    const message = newMessage(MessageType.prop, to, from, 0);
    message.entries = kinds.map((kind): Entry => {
      const of = (type: EntryType, data: Uint8Array): Entry => ({ type, term: 0, index: 0, data, encoded: undefined });
      const added = (type: number, nodeId: MemberId): Uint8Array =>
        encodeConfChange({ id: 1n, type: type as ConfChangeType, nodeId, context: emptyBytes });
      switch (kind) {
        case 0:
          return of(EntryType.normal, this.#proposals(1, 5)[0] as Uint8Array);
        case 1:
          return of(EntryType.confChange, Uint8Array.of(0xff));
        case 2:
          return of(EntryType.confChangeV2, Uint8Array.of(0xff));
        case 3:
          return of(EntryType.confChangeV2, emptyBytes);
        case 4:
          return of(EntryType.confChange, added(7, this.id(1)));
        default:
          return of(EntryType.confChange, added((kind - 5) & 3, this.id((kind - 5) >> 2)));
      }
    });
    return message;
  }

  /** A snapshot that does not contain its receiver, as if the member had been removed. No leader sends this. */
  #snapshotWithoutMember({ id, raw }: Node, from: Node, ahead: number): void {
    if (from.id === id || from.raw.role !== "leader") return;
    const { term } = from.raw;
    const message = newMessage(MessageType.snap, id, from.id, term);
    const voters = this.nodes.flatMap((other) => (other.id === id ? [] : [other.id]));
    const confState = { voters, learners: [], votersOutgoing: [], learnersNext: [], autoLeave: false };
    message.snapshot = { data: emptyBytes, metadata: { confState, index: raw.commit + 1 + ahead, term } };
    raw.step(message);
  }

  /** The member that considers itself the leader, with the highest term. */
  get leader(): Node | undefined {
    let leader: Node | undefined;
    for (const node of this.nodes) {
      if (node.raw.role !== "leader") continue;
      if (leader === undefined || node.raw.term > leader.raw.term) leader = node;
    }
    return leader;
  }
}
