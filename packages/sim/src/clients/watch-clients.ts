import { noMember, utf8Encode } from "@quorate/base";
import { decodeKeyValue } from "@quorate/mvcc";
import type { EventBatch, WatchChannel, HubWatcher, EncodedEvent, WatchSink, WatchSpec } from "@quorate/watch";
import { RandomStream } from "../time/random-stream.ts";
import { EventKind, type SimProcess } from "../time/scheduler.ts";
import { modelKeyOf, type KeyValueModel } from "../invariants/key-value-model.ts";
import type { SimNode } from "../machine/node.ts";
import { check } from "../invariants/violation.ts";
import type { World } from "../world.ts";

/** Mean time between two actions of a watch client. */
const checkIntervalUs = 200_000;
const keyOf = (number: number): string => `k${String(number).padStart(3, "0")}`;

/** A message to a watch client. It is checked after the event, when the model contains the committed entries. */
type Received =
  | { readonly kind: "events"; readonly batch: EventBatch; readonly revision: number }
  | { readonly kind: "progress"; readonly revision: number }
  | { readonly kind: "compacted"; readonly revision: number };

/**
 * Clients that watch keys during all faults. They change members, stop reading for a while, and resume after the last
 * revision that they know. Each message is compared with the committed history: no event may be missing, repeated,
 * split or out of order, and no member may report progress past what it has delivered (I15).
 */
export class WatchClients {
  readonly world: World;
  readonly #clients: WatchClient[] = [];
  /** The faults are over. Clients stay with their member and read everything. */
  faultsEnded = false;

  constructor(world: World) {
    this.world = world;
    world.onNodeDown.push(() => {
      for (const client of this.#clients) client.onNodeDown();
    });
    world.afterEvent.push(() => {
      for (const client of this.#clients) client.checkReceived();
    });
  }

  start(count: number): void {
    for (let i = 0; i < count; i++) {
      const client = new WatchClient(this, `w${i + 1}`);
      this.#clients.push(client);
      client.later();
    }
  }

  finish(): void {
    this.faultsEnded = true;
  }

  /** The names of the clients that have not received everything that was committed. */
  get unfinished(): string[] {
    return this.#clients.filter((client) => !client.isCurrent).map(({ name }) => name);
  }

  /** @throws Violation when a client has not received everything. */
  verify(): void {
    for (const client of this.#clients) {
      check(client.isCurrent, "I15", () => `${client.name} knows nothing of revision ${this.world.model.revision}`);
    }
  }
}

class WatchClient implements WatchSink {
  readonly name: string;
  readonly #clients: WatchClients;
  readonly #random: RandomStream;
  readonly #from: string;
  /** Undefined: one key. Empty: all keys from `#from` on. */
  readonly #to: string | undefined;
  readonly #spec: WatchSpec;
  /** The client has received all events below this revision. */
  #next: number;
  #process: SimProcess | undefined;
  #node: SimNode | undefined;
  #channel: WatchChannel | undefined;
  #watcher: HubWatcher | undefined;
  #isReading = true;
  #received: Received[] = [];

  constructor(watchClients: WatchClients, name: string) {
    const { plan } = watchClients.world;
    this.name = name;
    this.#clients = watchClients;
    const random = new RandomStream(plan.seed, `watch ${name}`);
    this.#random = random;
    this.#from = random.chance(300) ? "\0" : keyOf(random.below(plan.keys));
    this.#to = random.pick([undefined, "", `${this.#from}~`]);
    this.#next = random.chance(500) ? 1 : 1 + random.below(50);
    this.#spec = {
      key: utf8Encode(this.#from),
      rangeEnd: this.#to === undefined ? undefined : utf8Encode(this.#to),
      withPrevious: random.chance(500),
      skipPuts: random.chance(100),
      skipDeletions: random.chance(100),
    };
  }

  /** Schedules the next action of the client. */
  later(): void {
    const { scheduler } = this.#clients.world;
    scheduler.after(this.#random.below(2 * checkIntervalUs), EventKind.client, undefined, () => {
      this.#act();
      this.later();
    });
  }

  #act(): void {
    const { faultsEnded } = this.#clients;
    if (this.#process === undefined) {
      this.#connect();
      return;
    }
    // A paused process does not respond.
    if (this.#process.resumeUs > this.#clients.world.scheduler.nowUs) return;
    if (this.#mustDisconnect) this.#disconnect();
    else if (!this.#isReading) {
      if (faultsEnded || this.#random.chance(500)) this.#read();
    } else if (!faultsEnded && this.#random.chance(100)) this.#disconnect();
    else if (!faultsEnded && this.#random.chance(200)) this.#isReading = false;
    else this.#askProgress();
  }

  /** A member ends its streams when it has no leader or was removed. */
  get #mustDisconnect(): boolean {
    const member = this.#node?.member;
    return member === undefined || member.lead === noMember || member.stateMachine.membership.isRemoved(member.id);
  }

  #connect(): void {
    const { world } = this.#clients;
    const node = this.#random.pickAny(world.nodes);
    const { member, process } = node ?? {};
    if (node === undefined || member === undefined || process === undefined || !member.mayServeClients) return;
    this.#node = node;
    this.#process = process;
    this.#isReading = true;
    this.#channel = member.watches.open(this);
    const { revision } = member.stateMachine.store;
    const made = this.#channel.create({ ...this.#spec, startRevision: this.#next }, revision);
    if (typeof made !== "string") this.#watcher = made;
  }

  #disconnect(): void {
    this.#channel?.close();
    this.#forget();
  }

  #forget(): void {
    this.#process = undefined;
    this.#node = undefined;
    this.#channel = undefined;
    this.#watcher = undefined;
  }

  onNodeDown(): void {
    if (this.#process?.alive === false) this.#forget();
  }

  #read(): void {
    this.#isReading = true;
    this.#channel?.resume();
  }

  #askProgress(): void {
    const member = this.#node?.member;
    if (member === undefined || this.#watcher === undefined || !member.watches.isCurrent(this.#watcher)) return;
    this.#received.push({ kind: "progress", revision: member.stateMachine.store.revision });
  }

  deliver(_watcher: HubWatcher, batch: EventBatch, revision: number): boolean {
    this.#received.push({ kind: "events", batch, revision });
    return this.#isReading;
  }

  compacted(_watcher: HubWatcher, compactRevision: number): void {
    this.#received.push({ kind: "compacted", revision: compactRevision });
  }

  get isCurrent(): boolean {
    return this.#next > this.#clients.world.model.revision;
  }

  /** Compares the messages of the last event with the committed history. */
  checkReceived(): void {
    if (this.#received.length === 0) return;
    const told = this.#received;
    this.#received = [];
    const { world } = this.#clients;
    for (const message of told) {
      world.scheduler.mix(message.revision);
      if (message.kind === "compacted") this.#onCompacted(message.revision);
      else this.#onEvents(message.kind === "events" ? message.batch.events : [], message.revision);
    }
  }

  #onCompacted(revision: number): void {
    const { model } = this.#clients.world;
    check(
      this.#next < revision && revision <= model.compactRevision,
      "I15",
      () => `${this.name} needs ${this.#next} and is told that ${revision} is compacted, of ${model.compactRevision}`,
    );
    this.#next = revision;
    this.#disconnect();
  }

  /** @param revision the member says that the client has received everything up to here. */
  #onEvents(events: readonly EncodedEvent[], revision: number): void {
    const { model } = this.#clients.world;
    check(revision <= model.revision, "I15", () => `${this.name} is told of revision ${revision}, which never was`);
    const due = this.#expected(model, revision);
    const came = events.map((event) => this.#describe(model, event));
    check(
      due.join() === came.join(),
      "I15",
      () =>
        `${this.name} gets ${came.join() || "nothing"} for ${this.#next} to ${revision}, not ${due.join() || "nothing"}`,
    );
    this.#next = Math.max(this.#next, revision + 1);
  }

  /** Returns the events that a message from `#next` up to `revision` must contain. */
  #expected(model: KeyValueModel, revision: number): string[] {
    const due: string[] = [];
    for (let at = this.#next; at <= revision; at++) {
      for (const key of model.changedAt(at)) {
        const isDeletion = model.at(key, at)?.version === 0;
        if (!this.#holds(key) || (isDeletion ? this.#spec.skipDeletions : this.#spec.skipPuts) === true) continue;
        due.push(`${isDeletion ? "-" : "+"}${key}@${at}`);
      }
    }
    return due;
  }

  #holds(key: string): boolean {
    if (this.#to === undefined) return key === this.#from;
    return key >= this.#from && (this.#to === "" || key < this.#to);
  }

  #describe(model: KeyValueModel, event: EncodedEvent): string {
    const { key, revision, isDeletion } = event;
    if (this.#spec.withPrevious === true) this.#checkPrevious(model, event);
    return `${isDeletion ? "-" : "+"}${key}@${revision}`;
  }

  #checkPrevious(model: KeyValueModel, { key, revision, previous }: EncodedEvent): void {
    const before = model.at(key, revision - 1);
    const told = previous === undefined ? undefined : modelKeyOf(decodeKeyValue(previous).value);
    const existed = before !== undefined && before.version > 0;
    const due = existed ? modelKeyOf(before.value) : undefined;
    const mayMiss = revision - 1 < model.compactRevision;
    check(
      told === due || (told === undefined && mayMiss),
      "I15",
      () => `${this.name} gets ${told} as the value of ${key} before ${revision}, which was ${due}`,
    );
  }
}
