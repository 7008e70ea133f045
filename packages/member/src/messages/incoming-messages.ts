import { type Message, type MessageChannel, MessageType } from "@quorate/raft";
import { CheckQueue } from "./check-queue.ts";
import { type CheckContext, contentBytes, contentFault, isLongCheck, messageFault } from "./message-checks.ts";
import type { Storage } from "../data-dir/index.ts";
import type { MemberParts } from "../parts.ts";

/** Why a message was refused. Undefined if it was accepted or ignored. */
export type Refusal = string | undefined;

/** Checks the messages of other members, and passes them to Raft. */
export class IncomingMessages {
  readonly #parts: MemberParts;
  readonly #storage: Storage;
  readonly #limits: Pick<CheckContext, "txnOpsMax" | "requestBytesMax">;
  /** Forged messages can fill the queue of posted ones only. */
  readonly #checks = { posted: new CheckQueue(), streamed: new CheckQueue(), snapshots: new CheckQueue() };

  constructor(parts: MemberParts, storage: Storage, limits: Pick<CheckContext, "txnOpsMax" | "requestBytesMax">) {
    this.#parts = parts;
    this.#storage = storage;
    this.#limits = limits;
  }

  /** See `Member.step`. */
  step(message: Message, channel: MessageChannel, badge: string | undefined): Refusal {
    return this.#step(message, channel, badge, false);
  }

  /** See `Member.receive`. */
  receive(message: Message, channel: MessageChannel, badge: string | undefined): Refusal | Promise<Refusal> {
    if (!isLongCheck(message, channel) || this.#isIgnored(message)) return this.#step(message, channel, badge, false);
    const fault = messageFault(message, this.#contextFor(channel), true);
    if (fault !== undefined) return this.#refuse(message, fault);
    const queue = this.#checks[message.type === MessageType.snap ? "snapshots" : channel];
    const checked = queue.run(contentBytes(message), () => this.#checkLong(message, channel, badge));
    return checked ?? this.#refuse(message, "too many large messages arrive");
  }

  async #checkLong(message: Message, channel: MessageChannel, badge: string | undefined): Promise<Refusal> {
    const { scheduler } = this.#parts.context;
    const fault = await scheduler.peers.run(contentFault(message, this.#contextFor(channel)));
    return fault === undefined ? this.#step(message, channel, badge, true) : this.#refuse(message, fault);
  }

  #isIgnored({ from }: Message): boolean {
    return this.#storage.machine.membership.isRemoved(from);
  }

  #step(message: Message, channel: MessageChannel, badge: string | undefined, isContentChecked: boolean): Refusal {
    if (this.#isIgnored(message)) return undefined;
    const fault = messageFault(message, this.#contextFor(channel), isContentChecked);
    if (fault !== undefined) return this.#refuse(message, fault);
    const { context, loop } = this.#parts;
    const passage = context.identity.check(message, badge);
    if (passage === "hold") this.#hold(message, channel, badge);
    else {
      if (passage === "pass") loop.step(message);
      this.#removeUnused(message);
    }
    return undefined;
  }

  #hold(message: Message, channel: MessageChannel, badge: string | undefined): void {
    this.#parts.context.identity.hold({
      message,
      retry: () => void this.#step(message, channel, badge, true),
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

  #contextFor(channel: MessageChannel): CheckContext {
    const { applier, context, snapshots } = this.#parts;
    const { machine } = this.#storage;
    return {
      txnOpsMax: this.#limits.txnOpsMax,
      requestBytesMax: this.#limits.requestBytesMax,
      channel,
      isLogFull: snapshots.isLogFull,
      alarms: machine.alarms.size,
      receivedRevision: (index) => this.#storage.receivedRevision(index),
      revisionMin:
        // Another database that is being installed will replace the current one.
        this.#storage.waitingRevision(context.node.pendingSnapshotIndex) ??
        // Each entry that is still to be applied can add a revision.
        machine.store.revision + context.node.commit - applier.applied,
    };
  }
}
