import { type Entry, EntryType, type Message, MessageType, newEntry, newMessage, type RaftEvent } from "../index.ts";
import { bootstrapDisk, confOf, member, type NodeOptions, TestNode } from "./node.ts";

/** Returns one empty entry for each term, after the index `after`. */
export const entriesOf = (after: number, ...terms: number[]): Entry[] =>
  terms.map((term, i) => newEntry(EntryType.normal, term, after + 1 + i, new Uint8Array(0)));

/** Member 1 alone. The test plays all other members. */
export class Script extends TestNode {
  readonly events: RaftEvent[];
  readonly #sent: Message[] = [];

  constructor(options: NodeOptions = {}, confState = confOf([1, 2, 3])) {
    const events: RaftEvent[] = [];
    super(member(1), bootstrapDisk(confState), { preVote: false, onEvent: (event) => events.push(event), ...options });
    this.events = events;
    this.onSend = (messages) => this.#sent.push(...messages);
  }

  /** Delivers a message, by default in the member's own term. The turn goes on. */
  hear(from: number, type: keyof typeof MessageType, fields: Partial<Message> = {}): this {
    this.raw.step({ ...newMessage(MessageType[type], this.id, member(from), this.raw.term), ...fields });
    return this;
  }

  /** Completes all work, and returns the messages to one member since the last call. */
  sentTo(id: number): Message[] {
    this.work();
    return this.#sent.splice(0).filter(({ to }) => to === member(id));
  }

  /** Wins an election. Nobody has answered the first append. */
  win(voters = [2, 3]): this {
    this.raw.campaign();
    this.work();
    for (const id of voters) this.hear(id, "voteResp");
    this.sentTo(0);
    return this;
  }

  /** Wins an election, and lets the voters acknowledge the whole log. */
  lead(voters = [2, 3]): this {
    this.win(voters);
    for (const id of voters) this.hear(id, "appResp", { index: this.raw.lastIndex });
    this.sentTo(0);
    return this;
  }

  /** Proposes entries of 100 bytes, one after the other. */
  propose(entries: number): this {
    for (let i = 0; i < entries; i++) this.raw.propose([new Uint8Array(100)]);
    return this;
  }

  /** Lets a tick pass, whose heartbeat these members answer. */
  beat(...ids: number[]): this {
    this.raw.tick();
    this.sentTo(0);
    for (const id of ids) this.hear(id, "heartbeatResp");
    return this;
  }
}
