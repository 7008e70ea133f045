import type { KvErrorCode } from "@quorate/api";
import { emptyBytes, hexId, type LogFields, LogLimit, parseHexId } from "@quorate/base";
import { ConfChangeType, decodeConfChangeV2, type Entry, EntryType } from "@quorate/raft";
import { marksIn, type MembershipEffect, type StateMachine, toJointChange } from "@quorate/state";
import {
  forcedKey,
  isSpare,
  parseConfChange,
  pinRow,
  recordChange,
  recordedMembers,
  toMembershipChange,
} from "@quorate/datadir";
import type { MemberContext } from "../../context.ts";
import type { ChangeQueue } from "../3-proposal/change-queue.ts";

/** Applies committed membership changes to Raft and to the state together. */
export class ChangeApplier {
  readonly #context: MemberContext;
  /** Limits the log lines about rejected changes, because clients can cause any number of them. */
  readonly #rejections: LogLimit;
  readonly #queue: Pick<ChangeQueue, "onApplied">;

  constructor(context: MemberContext, queue: Pick<ChangeQueue, "onApplied">) {
    this.#context = context;
    this.#queue = queue;
    this.#rejections = new LogLimit(context.logger, context.clock);
  }

  apply(stateMachine: StateMachine, entry: Entry): MembershipEffect[] {
    return entry.type === EntryType.confChange
      ? this.#applySingle(stateMachine, entry)
      : this.#applyJoint(stateMachine, entry);
  }

  #applySingle(stateMachine: StateMachine, entry: Entry): MembershipEffect[] {
    const change = parseConfChange(entry.data);
    const parsed = toMembershipChange(entry.index, change);
    const { node } = this.#context;
    const impossible = node.confChangeFault(change);
    const refused: KvErrorCode | undefined =
      stateMachine.membership.validate(parsed) ?? (impossible === undefined ? undefined : "unhealthy");
    if (refused !== undefined) {
      this.#reject(stateMachine, entry, { "node-id": hexId(change.nodeId), reason: impossible ?? refused });
      this.#queue.onApplied(change.id, refused);
      return [];
    }
    const before = recordedMembers(stateMachine);
    const wasSpare = isSpare(stateMachine, change.nodeId);
    const effect = stateMachine.applyMembership(entry.index, entry.term, parsed, node.applyConfChange(change));
    this.#queue.onApplied(change.id);
    if (effect === undefined) return [];
    // Only `quorate recover` and `--force-new-cluster` remove members without the ID of a request, in etcd too.
    const isForced = effect.kind === "removed" && change.id === 0n;
    if (isForced) stateMachine.extension.put(forcedKey(effect.id), String(entry.index), entry.index);
    const marks = isForced ? { by: "recover or --force-new-cluster" } : marksIn(change.context);
    if (effect.kind === "promoted" && wasSpare && marks.isStep !== true) {
      const { key, value } = pinRow(change.nodeId, "voter");
      stateMachine.extension.put(key, value, entry.index);
    }
    // The entries of term 1 bootstrap the cluster.
    if (entry.term > 1 && marks.isStep !== true) recordChange(stateMachine, entry.index, { effect, marks, before });
    return [effect];
  }

  #applyJoint(stateMachine: StateMachine, entry: Entry): MembershipEffect[] {
    const { node } = this.#context;
    const ofRaft = decodeConfChangeV2(entry.data);
    const change = toJointChange(ofRaft);
    const impossible = node.confChangeFault(ofRaft);
    if (change === undefined || impossible !== undefined || !stateMachine.membership.allowsJoint(change)) {
      this.#reject(stateMachine, entry, { reason: impossible ?? "it does not fit the members" });
      return [];
    }
    const { votersOutgoing } = stateMachine.membership.confState();
    node.applyConfChange(ofRaft);
    if (change.kind === "leave" && change.isForced) {
      for (const nodeId of votersOutgoing) {
        node.applyConfChange({ id: 0n, type: ConfChangeType.addNode, nodeId, context: emptyBytes });
      }
    }
    const before = recordedMembers(stateMachine);
    const effects = stateMachine.applyJoint(entry.index, entry.term, change);
    if (change.kind === "learner" && change.request !== undefined) {
      const marks = change.request;
      this.#queue.onApplied(parseHexId(String(marks.requestId)) ?? 0n);
      for (const effect of effects) recordChange(stateMachine, entry.index, { effect, marks, before });
    }
    return effects;
  }

  /** Advances the state without the membership change in `entry`. */
  #reject(stateMachine: StateMachine, entry: Entry, fields: LogFields): void {
    this.#rejections.log("warn", "rejected a membership change", { index: entry.index, ...fields });
    stateMachine.applyMembership(entry.index, entry.term, undefined, this.#context.node.applyConfChange("none"));
  }
}
