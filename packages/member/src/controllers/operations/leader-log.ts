import { emptyBytes, invariant, type LogIndex, type MemberId, type Term } from "@quorate/base";
import type { KnownOperation } from "@quorate/api";
import { type ConfChange, ConfChangeType, type ConfChangeV2 } from "@quorate/raft";
import {
  changeContext,
  type JointChange,
  type MemberRecord,
  type ExtensionRow,
  toRaftChange,
  withMarks,
} from "@quorate/state";
import { rowOfOperation } from "@quorate/datadir";
import type { Applier } from "../../applying/applier.ts";
import type { MemberContext } from "../../context.ts";
import type { Requests } from "../../requests/requests.ts";

/**
 * Appends the entries of operations to the log of this leader. They are never forwarded and never retried.
 *
 * The leader decides only while `isSettled`. Its state then contains all that it or an earlier leader has decided, and
 * an earlier entry that is not in its log can never be committed.
 */
export class LeaderLog {
  readonly #context: MemberContext;
  readonly #applier: Pick<Applier, "applied" | "appliedTerm">;
  readonly #requests: Pick<Requests, "extensionEntry">;
  #last: { readonly term: Term; readonly index: LogIndex } = { term: 0, index: 0 };

  constructor(
    context: MemberContext,
    applier: Pick<Applier, "applied" | "appliedTerm">,
    requests: Pick<Requests, "extensionEntry">,
  ) {
    this.#context = context;
    this.#applier = applier;
    this.#requests = requests;
  }

  /** Whether this member leads, and has applied all entries of earlier leaders. */
  get isCurrent(): boolean {
    const { node, membership, localId } = this.#context;
    return node.role === "leader" && this.#applier.appliedTerm === node.term && membership.get(localId) !== undefined;
  }

  get isSettled(): boolean {
    const { node } = this.#context;
    const isApplied = this.#last.term !== node.term || this.#applier.applied >= this.#last.index;
    return isApplied && this.isCurrent && !node.isTransferring;
  }

  store(operation: KnownOperation, more: readonly ExtensionRow[] = []): void {
    const { node, storage } = this.#context;
    invariant(this.isSettled, "an operation is stored before the last decision is applied");
    node.propose([this.#requests.extensionEntry([rowOfOperation(storage.stateMachine.extension, operation), ...more])]);
    this.#onAppended();
  }

  /** Appends the addition of a learner. Above `--max-learners` (`isExtra`), it is a joint entry that etcd cannot apply. */
  addLearner(member: MemberRecord, isExtra: boolean): void {
    if (isExtra) this.changeJointly({ kind: "learner", member });
    else this.#changeOne(ConfChangeType.addLearnerNode, member.id, changeContext(member));
  }

  promote(id: MemberId): void {
    invariant(this.#context.membership.get(id)?.isLearner === true, "a step promotes no learner", () => ({ id }));
    const context = changeContext({ id, peerUrls: [], isLearner: true, name: "", clientUrls: [] }, true);
    this.#changeOne(ConfChangeType.addNode, id, context);
  }

  remove(id: MemberId): void {
    invariant(this.#context.membership.get(id) !== undefined, "a step removes no member", () => ({ id }));
    invariant(id !== this.#context.localId, "a step removes the leader before it has handed over");
    this.#changeOne(ConfChangeType.removeNode, id, emptyBytes);
  }

  changeJointly(change: JointChange): void {
    const { ids, membership } = this.#context;
    // An update can have taken the URL of a new learner. The members then refuse the entry.
    const fits = change.kind === "learner" || membership.allowsJoint(change);
    invariant(fits, "a joint change does not fit the members", () => ({ kind: change.kind }));
    this.#change(toRaftChange(change, ids.whole(ids.nextSerial())));
  }

  #changeOne(type: ConfChangeType, nodeId: MemberId, context: Uint8Array): void {
    const { ids, options } = this.#context;
    const marks = { isStep: true, learnersMax: options.learnersMax };
    this.#change({ id: ids.whole(ids.nextSerial()), type, nodeId, context: withMarks(context, marks) });
  }

  /**
   * Proposes a change. While another change is not applied, Raft appends an empty entry instead. The caller then
   * decides again.
   */
  #change(change: ConfChange | ConfChangeV2): void {
    invariant(this.isSettled, "a step is taken before the last decision is applied");
    this.#context.node.proposeConfChange(change);
    this.#onAppended();
  }

  #onAppended(): void {
    const { node } = this.#context;
    this.#last = { term: node.term, index: node.lastIndex };
    this.#context.schedule();
  }
}
