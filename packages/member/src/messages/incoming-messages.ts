import { MemoryBudget, type MemorySizes, type Steps } from "@quorate/base";
import { type Message, type MessageChannel, MessageType } from "@quorate/raft";
import type { Storage } from "@quorate/datadir";
import { type CheckContext, contentBytes, contentFault, isLongCheck, messageFault } from "./message-checks.ts";
import type { MemberParts } from "../parts.ts";

/** Why a message was refused. Undefined if it was accepted or ignored. */
export type MessageRefusal = string | undefined;

/** Checks the messages of other members, and passes them to Raft. */
export class IncomingMessages {
  readonly #parts: MemberParts;
  readonly #storage: Storage;
  readonly #limits: Pick<CheckContext, "txnOpsMax" | "requestBytesMax">;
  /** The memory of the large messages that wait for their check in each lane. */
  readonly #waiting: Readonly<Record<`${MessageChannel | "snapshot"}Checks`, MemoryBudget>>;

  constructor(parts: MemberParts, storage: Storage, limits: Pick<CheckContext, "txnOpsMax" | "requestBytesMax">) {
    this.#parts = parts;
    this.#storage = storage;
    this.#limits = limits;
    const { streamedChecks, postedChecks } = parts.context.options.memory;
    this.#waiting = {
      streamedChecks: new MemoryBudget(streamedChecks),
      postedChecks: new MemoryBudget(postedChecks / 2),
      snapshotChecks: new MemoryBudget(postedChecks / 2),
    };
  }

  memoryUsed(): Partial<MemorySizes> {
    const { streamedChecks, postedChecks, snapshotChecks } = this.#waiting;
    return { streamedChecks: streamedChecks.bytes, postedChecks: postedChecks.bytes + snapshotChecks.bytes };
  }

  /** See `Member.step`. */
  step(message: Message, channel: MessageChannel, runId: string | undefined): MessageRefusal {
    return this.#step(message, channel, runId, false);
  }

  /** See `Member.receive`. */
  receive(
    message: Message,
    channel: MessageChannel,
    runId: string | undefined,
  ): MessageRefusal | Promise<MessageRefusal> {
    if (!isLongCheck(message, channel) || this.#isIgnored(message)) return this.#step(message, channel, runId, false);
    const fault = messageFault(message, this.#contextFor(channel, runId), true);
    if (fault !== undefined) return this.#refuse(message, fault);
    const lane = message.type === MessageType.snap ? "snapshotChecks" : (`${channel}Checks` as const);
    const bytes = contentBytes(message);
    if (!this.#waiting[lane].tryAdd(bytes)) return this.#refuse(message, "too many large messages arrive");
    const checked = this.#parts.context.scheduler[lane].run(this.#checkLong(message, channel, runId));
    return checked.finally(() => this.#waiting[lane].add(-bytes));
  }

  *#checkLong(message: Message, channel: MessageChannel, runId: string | undefined): Steps<MessageRefusal> {
    const fault = yield* contentFault(message, this.#contextFor(channel, runId));
    return fault === undefined ? this.#step(message, channel, runId, true) : this.#refuse(message, fault);
  }

  #isIgnored({ from }: Message): boolean {
    return this.#storage.stateMachine.membership.isRemoved(from);
  }

  #step(
    message: Message,
    channel: MessageChannel,
    runId: string | undefined,
    isContentChecked: boolean,
  ): MessageRefusal {
    if (this.#isIgnored(message)) return undefined;
    const fault = messageFault(message, this.#contextFor(channel, runId), isContentChecked);
    if (fault !== undefined) return this.#refuse(message, fault);
    const { context, loop } = this.#parts;
    const decision = context.identity.check(message, runId);
    if (decision === "hold") this.#hold(message, channel, runId);
    else {
      if (decision === "pass") loop.step(message);
      this.#removeUnused(message);
    }
    return undefined;
  }

  #hold(message: Message, channel: MessageChannel, runId: string | undefined): void {
    this.#parts.context.identity.hold({
      message,
      retry: () => void this.#step(message, channel, runId, true),
      drop: () => this.#removeUnused(message),
    });
  }

  #refuse(message: Message, fault: string): string {
    this.#removeUnused(message);
    return fault;
  }

  /** Removes the database that has arrived with a snapshot, unless Raft installs it. */
  #removeUnused({ snapshot }: Message): void {
    if (snapshot !== undefined) this.#parts.loop.removeUnused(snapshot.metadata.index);
  }

  #contextFor(channel: MessageChannel, runId: string | undefined): CheckContext {
    const { applier, context, snapshots } = this.#parts;
    const { stateMachine } = this.#storage;
    return {
      txnOpsMax: this.#limits.txnOpsMax,
      requestBytesMax: this.#limits.requestBytesMax,
      channel,
      hasRunId: runId !== undefined,
      isLogFull: snapshots.isLogFull,
      alarms: stateMachine.alarms.size,
      receivedRevision: (index) => this.#storage.receivedRevision(index),
      revisionMin:
        // Another database that is being installed will replace the current one.
        this.#storage.waitingRevision(context.node.pendingSnapshotIndex) ??
        // Each entry that is still to be applied can add a revision.
        stateMachine.store.revision + context.node.commit - applier.applied,
    };
  }
}
