import { DiskError, runAtOnce } from "@quorate/base";
import type { Member } from "@quorate/member";
import type { ApplyResult } from "@quorate/state";
import { type HistoryRequest, HistoryRecorder, type TxnRequest, type TxnStep } from "@quorate/history";
import { RandomStream } from "../time/random-stream.ts";
import { EventKind, type SimProcess } from "../time/scheduler.ts";
import { proposeJudged } from "./judged-write.ts";
import type { SimNode } from "../machine/node.ts";
import { proposalOf, seenOutcome, wireRange, wireTxn } from "./requests.ts";
import { check } from "../invariants/violation.ts";
import type { World } from "../world.ts";

/** An operation that has no result yet. */
interface Call {
  readonly client: SimClient;
  readonly request: HistoryRequest;
  readonly id: number;
  /** The process that received the request. When it ends, the client loses its connection. */
  readonly process: SimProcess;
  /** The highest revision that any client had seen when the operation started. */
  readonly floor: number;
  done: boolean;
}

/** A client waits this long for a response. After that, the result of the operation is unknown. */
const patienceUs = 9_000_000;
/** Some writes are cancelled within this time, which is about that of an election. */
const cancelUsMax = 2_000_000;
const keyOf = (number: number): string => `k${String(number).padStart(3, "0")}`;

/** Clients that read and write during the faults. Each response is compared with the committed history. */
export class Clients {
  readonly world: World;
  readonly recorder: HistoryRecorder = new HistoryRecorder();
  answered = 0;
  refused = 0;
  unknown = 0;
  running = true;
  readonly #clients: SimClient[] = [];
  readonly #calls: Set<Call> = new Set();
  /**
   * Responses wait here until the end of the event that produced them. Only then does the model contain the committed
   * entries.
   */
  #answers: { readonly call: Call; readonly outcome: ApplyResult }[] = [];
  readonly #cancellations: RandomStream;
  #values = 0;

  constructor(world: World) {
    this.world = world;
    this.#cancellations = new RandomStream(world.plan.seed, "cancellations");
    world.onNodeDown.push((node) => this.#onDown(node));
    world.afterEvent.push(() => this.#handleAnswers());
  }

  start(count: number): void {
    for (let i = 0; i < count; i++) {
      const client = new SimClient(this, `c${i + 1}`);
      this.#clients.push(client);
      client.later();
    }
  }

  /** Number of operations without a result. */
  get waiting(): number {
    return this.#calls.size;
  }

  /** Returns a value that no other operation writes. */
  nextValue(): string {
    this.#values += 1;
    return `v${this.#values}`;
  }

  /** Sends a request to a node. Returns undefined when no member runs there. */
  begin(client: SimClient, node: SimNode, request: HistoryRequest): Call | undefined {
    const { member, process } = node;
    if (member === undefined || process === undefined) return undefined;
    const { world } = this;
    const id = this.recorder.invoke(client.name, world.scheduler.nowUs, request);
    const call: Call = { client, request, id, process, floor: world.seenRevision, done: false };
    this.#calls.add(call);
    world.scheduler.after(patienceUs, EventKind.client, undefined, () => this.#giveUp(call, "the client gave up"));
    try {
      this.#send(node.name, member, call);
    } catch (error) {
      if (process.alive) world.fail(error);
    }
    return call;
  }

  #send(origin: string, member: Member, call: Call): void {
    const { request } = call;
    if (request.kind === "range") {
      const read = (): void => this.#read(call, () => member.stateMachine.kv.range(wireRange(request)));
      if (request.serializable === true) read();
      else this.#whenFresh(member, call, read);
      return;
    }
    if (request.kind === "txn" && isReadOnly(request)) {
      this.#whenFresh(member, call, () =>
        this.#read(call, () => runAtOnce(member.stateMachine.kv.readOnlyTxn(wireTxn(request)))),
      );
      return;
    }
    const proposal = proposalOf(request);
    if (proposal === undefined) return;
    proposeJudged(this.world, member, {
      ...proposal,
      id: call.id,
      origin,
      cancelUs: this.#cancellations.chance(250) ? this.#cancellations.below(cancelUsMax) : undefined,
      settle: (outcome) => this.#answer(call, outcome),
      fail: (error) => this.#giveUp(call, error.message),
    });
  }

  #whenFresh(member: Member, call: Call, read: () => void): void {
    member.linearizable({ ready: read, fail: (error) => this.#giveUp(call, error.message) });
  }

  /** As in the server, a failed read of the disk fails only its call. */
  #read(call: Call, read: () => ApplyResult): void {
    try {
      this.#answer(call, read());
    } catch (error) {
      if (!(error instanceof DiskError)) throw error;
      this.#giveUp(call, error.message);
    }
  }

  #answer(call: Call, outcome: ApplyResult): void {
    if (call.done || !call.process.alive) return;
    this.#finish(call);
    this.#answers.push({ call, outcome });
  }

  /** Ends an operation without a response. A write may still take effect later. */
  #giveUp(call: Call, why: string): void {
    if (call.done) return;
    this.#finish(call);
    this.unknown += 1;
    this.recorder.finish(call.id, this.world.scheduler.nowUs, { status: "unknown", error: why });
    call.client.onGivenUp();
    call.client.later();
  }

  #finish(call: Call): void {
    call.done = true;
    this.#calls.delete(call);
  }

  #onDown(node: SimNode): void {
    for (const call of [...this.#calls]) {
      if (!call.process.alive && call.process.number === node.number) this.#giveUp(call, "the connection broke");
    }
  }

  #handleAnswers(): void {
    if (this.#answers.length === 0) return;
    const answers = this.#answers;
    this.#answers = [];
    for (const { call, outcome } of answers) this.#handleAnswer(call, outcome);
  }

  #handleAnswer(call: Call, outcome: ApplyResult): void {
    const { world } = this;
    const nowUs = world.scheduler.nowUs;
    call.client.later();
    const response = seenOutcome(call.request, outcome);
    if (response === undefined) {
      this.refused += 1;
      const error = outcome.kind === "refused" ? outcome.code : outcome.kind;
      const known = error === "futureRev" ? "future" : error;
      this.recorder.finish(call.id, nowUs, { status: "failed", error: known });
      return;
    }
    this.answered += 1;
    world.scheduler.mix(outcome.revision);
    this.recorder.finish(call.id, nowUs, { status: "ok", revision: outcome.revision, response });
    if (world.hasOneLog) world.guard(() => this.#check(call, outcome));
    if (outcome.revision > world.seenRevision) world.seenRevision = outcome.revision;
  }

  /** Checks a response against the committed history. */
  #check(call: Call, outcome: ApplyResult): void {
    const { request, floor } = call;
    const { model, checks } = this.world;
    const { revision } = outcome;
    if (request.kind === "range" && outcome.kind === "range") {
      checks.reads.onRead({
        from: request.key,
        to: request.rangeEnd ?? "",
        rows: outcome.response.kvs ?? [],
        revision,
        floor: request.serializable === true ? 0 : floor,
      });
      return;
    }
    check(
      revision >= floor,
      "G1",
      () => `${request.kind} is answered at revision ${revision}, after ${floor} was seen`,
    );
    check(
      revision <= model.revision,
      "G2",
      () => `${request.kind} is answered at revision ${revision}, which never was`,
    );
    if (request.kind !== "put") return;
    const version = model.at(request.key, revision);
    check(
      version?.modRevision === revision && model.values.get(request.value) === 1,
      "G2",
      () =>
        `the acknowledged put of ${request.key}=${request.value} is not in the committed history once at ${revision}: ${version?.modRevision}, ${model.values.get(request.value)}`,
    );
  }
}

/** A client that sends one request at a time. It changes to another member when it gets no response. */
export class SimClient {
  readonly name: string;
  readonly #clients: Clients;
  readonly #random: RandomStream;
  #at: number;

  constructor(clients: Clients, name: string) {
    this.#clients = clients;
    this.name = name;
    this.#random = new RandomStream(clients.world.plan.seed, `client ${name}`);
    this.#at = this.#random.below(7);
  }

  /** Sends the next request after a random time. */
  later(): void {
    const { world } = this.#clients;
    const thinkUs = this.#random.below(2 * world.plan.thinkUs + 1);
    world.scheduler.after(thinkUs, EventKind.client, undefined, () => this.#act());
  }

  onGivenUp(): void {
    this.#at += 1;
  }

  #act(): void {
    const { world } = this.#clients;
    if (!this.#clients.running || world.nodes.length === 0) return;
    if (this.#random.chance(50)) this.#at = this.#random.below(world.nodes.length);
    const node = world.nodes[this.#at % world.nodes.length] as SimNode;
    const request = this.#draw();
    if (this.#clients.begin(this, node, request) === undefined) {
      this.#at += 1;
      this.later();
    }
  }

  #key(): string {
    return keyOf(this.#random.below(this.#clients.world.plan.keys));
  }

  #put(): TxnStep {
    return { kind: "put", key: this.#key(), value: this.#clients.nextValue() };
  }

  #draw(): HistoryRequest {
    const { world } = this.#clients;
    const random = this.#random;
    const key = this.#key();
    switch (random.pick(world.plan.operations)) {
      case "put":
        return { kind: "put", key, value: this.#clients.nextValue(), prevKv: random.chance(300) };
      case "get":
        return { kind: "range", key };
      case "serializableGet":
        return { kind: "range", key, serializable: true };
      case "range":
        return { kind: "range", key, rangeEnd: random.chance(500) ? "\0" : keyOf(random.below(world.plan.keys + 1)) };
      case "delete":
        return { kind: "delete", key };
      case "deleteRange":
        return { kind: "delete", key, rangeEnd: keyOf(random.below(world.plan.keys + 1)) };
      case "txn":
        return this.#txn(0);
      case "nestedTxn":
        return this.#txn(random.between(1, 3));
      case "readTxn":
        return { kind: "txn", compares: [this.#compare()], success: [{ kind: "range", key }], failure: [] };
      case "compact":
        return { kind: "compact", revision: Math.max(1, world.seenRevision - random.below(50)) };
    }
  }

  #compare(): TxnRequest["compares"][number] {
    const { world } = this.#clients;
    const key = this.#key();
    if (this.#random.chance(500)) {
      return {
        target: "mod",
        key,
        result: this.#random.pick(["=", "<", ">", "!="]),
        value: this.#random.below(world.seenRevision + 2),
      };
    }
    return { target: "version", key, result: this.#random.pick(["=", ">"]), value: this.#random.below(3) };
  }

  /** A transaction writes each key at most once, as etcd requires. */
  #txn(depth: number, used: Set<string> = new Set()): TxnRequest {
    const fresh = (): TxnStep[] => {
      const step = this.#put();
      if (step.kind !== "put" || used.has(step.key)) return [{ kind: "range", key: this.#key() }];
      used.add(step.key);
      return [step];
    };
    const success: TxnStep[] = fresh();
    const failure: TxnStep[] = this.#random.chance(500) ? fresh() : [{ kind: "range", key: this.#key() }];
    if (depth > 0) (this.#random.chance(500) ? success : failure).push(this.#txn(depth - 1, used));
    return { kind: "txn", compares: [this.#compare()], success, failure };
  }
}

function isReadOnly(request: TxnRequest): boolean {
  const ranges = (steps: readonly TxnStep[]): boolean => steps.every((step) => step.kind === "range");
  return ranges(request.success) && ranges(request.failure);
}
