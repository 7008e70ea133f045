/**
 * The changes of members that only Quorate applies. They are `ConfChangeV2` entries, which end etcd.
 *
 * | change  | transition | changes                 |
 * | ------- | ---------- | ----------------------- |
 * | learner | auto       | one `addLearnerNode`    |
 * | enter   | explicit   | promote, demote, remove |
 * | leave   | auto       | none                    |
 *
 * The context is JSON as in a single change: the new learner, and `ChangeMarks`.
 */
import { emptyBytes, hexId, type MemberId } from "@quorate/base";
import { ConfChangeTransition, ConfChangeType, type ConfChangeV2 } from "@quorate/raft";
import {
  changeContext,
  type ChangeMarks,
  marksIn,
  type MemberRecord,
  parseMemberJson,
  withMarks,
} from "./member-record.ts";

export interface VoterChanges {
  readonly promoted: readonly MemberId[];
  readonly demoted: readonly MemberId[];
  readonly removed: readonly MemberId[];
}

export type JointChange =
  /** A learner above `--max-learners`. Unless an operation adds it, it has the marks of its request. */
  | { readonly kind: "learner"; readonly member: MemberRecord; readonly request?: ChangeMarks }
  | ({ readonly kind: "enter" } & VoterChanges)
  /** After a forced leave, the voters of both halves stay voters. `--force-new-cluster` then removes them one by one. */
  | { readonly kind: "leave"; readonly isForced: boolean };

const types = {
  promoted: ConfChangeType.addNode,
  demoted: ConfChangeType.addLearnerNode,
  removed: ConfChangeType.removeNode,
} as const;

/** @param requestId makes the entry unique, which the lineage of the log relies on. */
export function toRaftChange(change: JointChange, requestId: bigint = 0n): ConfChangeV2 {
  const marks = {
    ...(change.kind === "learner" && change.request),
    requestId: hexId(requestId),
    ...(change.kind === "leave" && { isForced: change.isForced }),
  };
  const context = withMarks(change.kind === "learner" ? changeContext(change.member) : emptyBytes, marks);
  const { auto, jointExplicit } = ConfChangeTransition;
  switch (change.kind) {
    case "learner": {
      const changes = [{ type: ConfChangeType.addLearnerNode, nodeId: change.member.id }];
      return { transition: auto, changes, context };
    }
    case "enter": {
      const changes = (["promoted", "demoted", "removed"] as const).flatMap((kind) =>
        change[kind].map((nodeId) => ({ type: types[kind], nodeId })),
      );
      return { transition: jointExplicit, changes, context };
    }
    case "leave":
      return { transition: auto, changes: [], context };
  }
}

/** Returns undefined for a change that no member proposes. */
export function toJointChange({ transition, changes, context }: ConfChangeV2): JointChange | undefined {
  const [first, second] = changes;
  if (transition === ConfChangeTransition.jointExplicit) {
    const idsOf = (wanted: ConfChangeType): MemberId[] =>
      changes.flatMap(({ type, nodeId }) => (type === wanted ? nodeId : []));
    return {
      kind: "enter",
      promoted: idsOf(types.promoted),
      demoted: idsOf(types.demoted),
      removed: idsOf(types.removed),
    };
  }
  if (transition !== ConfChangeTransition.auto || second !== undefined) return undefined;
  if (first === undefined) return { kind: "leave", isForced: marksIn(context).isForced === true };
  try {
    const { record, marks } = parseMemberJson(context);
    const isLearner = first.type === ConfChangeType.addLearnerNode && record.id === first.nodeId;
    if (!isLearner) return undefined;
    const isRequested = marks?.isPending === true || marks?.isRequested === true;
    return { kind: "learner", member: { ...record, isLearner }, ...(isRequested && { request: marks }) };
  } catch {
    return undefined;
  }
}
