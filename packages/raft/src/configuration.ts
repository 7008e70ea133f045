// Derived from etcd-io/raft. Copyright 2015 The etcd Authors, Apache License 2.0. See NOTICE.
import { compareIds, hexId, type MemberId } from "@quorate/base";
import {
  type ConfChange,
  type ConfChangeSingle,
  ConfChangeTransition,
  ConfChangeType,
  type ConfChangeV2,
  type ConfState,
} from "./types.ts";

/**
 * The members of a Raft group.
 *
 * ```
 *   simple change                  enter joint                     leave joint
 *   voters (1 2)  ──add 3──▶  voters (1 2 3) ──[+4 −1]──▶ voters (2 3 4)   ──▶ voters (2 3 4)
 *                                                         outgoing (1 2 3)
 * ```
 *
 * While `outgoing` is not empty, the configuration is joint: elections and commits need a majority of both sets. A
 * voter that becomes a learner is in `outgoing` and `learnersNext` until the joint configuration ends.
 *
 * Source: Raft dissertation §4.3.
 */
export interface Configuration {
  readonly voters: ReadonlySet<MemberId>;
  readonly outgoing: ReadonlySet<MemberId>;
  readonly learners: ReadonlySet<MemberId>;
  readonly learnersNext: ReadonlySet<MemberId>;
  readonly autoLeave: boolean;
}

/** The result of a change. `fresh` contains new members, and those that were removed and added again in one change. */
export type ConfChangeOutcome =
  | { readonly configuration: Configuration; readonly fresh: ReadonlySet<MemberId> }
  | { readonly refused: string };

const sorted = (ids: Iterable<MemberId>): MemberId[] => [...ids].sort(compareIds);

export const isJoint = (configuration: Configuration): boolean => configuration.outgoing.size > 0;

/** Returns all voters and learners, sorted by ID. */
export function memberIds(configuration: Configuration): MemberId[] {
  const { voters, outgoing, learners, learnersNext } = configuration;
  return sorted(new Set([...voters, ...outgoing, ...learners, ...learnersNext]));
}

/** Returns the voters of both sets, sorted by ID. */
export function voterIds(configuration: Configuration): MemberId[] {
  return sorted(new Set([...configuration.voters, ...configuration.outgoing]));
}

export function toConfState(configuration: Configuration): ConfState {
  return {
    voters: sorted(configuration.voters),
    learners: sorted(configuration.learners),
    votersOutgoing: sorted(configuration.outgoing),
    learnersNext: sorted(configuration.learnersNext),
    autoLeave: configuration.autoLeave,
  };
}

export function fromConfState(state: ConfState): Configuration {
  return {
    voters: new Set(state.voters),
    outgoing: new Set(state.votersOutgoing),
    learners: new Set(state.learners),
    learnersNext: new Set(state.learnersNext),
    autoLeave: state.autoLeave,
  };
}

/** Returns what is wrong with a configuration, or undefined. */
export function configurationFault(configuration: Configuration): string | undefined {
  const { voters, outgoing, learners, learnersNext, autoLeave } = configuration;
  for (const id of learnersNext) {
    if (!outgoing.has(id)) return `${hexId(id)} will become a learner, but is not an outgoing voter`;
    if (learners.has(id)) return `${hexId(id)} will become a learner, but is already one`;
  }
  for (const id of learners) {
    if (voters.has(id) || outgoing.has(id)) return `${hexId(id)} is a learner and a voter`;
  }
  if (isJoint(configuration)) return undefined;
  if (learnersNext.size > 0)
    return "learners wait for the end of a joint configuration, but the configuration is not joint";
  return autoLeave ? "only a joint configuration can be left automatically" : undefined;
}

/** Converts a change to the newer format. */
export function toChangeV2(change: ConfChange | ConfChangeV2): ConfChangeV2 {
  if ("changes" in change) return change;
  return {
    transition: ConfChangeTransition.auto,
    changes: [{ type: change.type, nodeId: change.nodeId }],
    context: change.context,
  };
}

/** Formats a configuration as in etcd's log messages, with hexadecimal IDs. */
export function describeConfiguration(configuration: Configuration): string {
  const set = (ids: ReadonlySet<MemberId>): string => `(${sorted(ids).map(hexId).join(" ")})`;
  const { voters, outgoing, learners, learnersNext, autoLeave } = configuration;
  let text = `voters=${set(voters)}`;
  if (outgoing.size > 0) text += `&&${set(outgoing)}`;
  if (learners.size > 0) text += ` learners=${set(learners)}`;
  if (learnersNext.size > 0) text += ` learners_next=${set(learnersNext)}`;
  return autoLeave ? `${text} autoleave` : text;
}

/** A copy of a configuration to which changes are applied. */
class ChangedConfiguration {
  readonly voters: Set<MemberId>;
  readonly outgoing: Set<MemberId>;
  readonly learners: Set<MemberId>;
  readonly learnersNext: Set<MemberId>;
  autoLeave: boolean;
  readonly fresh: Set<MemberId> = new Set();

  constructor(from: Configuration) {
    this.voters = new Set(from.voters);
    this.outgoing = new Set(from.outgoing);
    this.learners = new Set(from.learners);
    this.learnersNext = new Set(from.learnersNext);
    this.autoLeave = from.autoLeave;
  }

  #isMember(id: MemberId): boolean {
    return this.voters.has(id) || this.outgoing.has(id) || this.learners.has(id);
  }

  /** Applies changes one after the other. Ignores those with the ID 0, because they were refused before. */
  apply(changes: readonly ConfChangeSingle[]): string | undefined {
    for (const { type, nodeId } of changes) {
      if (nodeId === 0n) continue;
      switch (type) {
        case ConfChangeType.addNode:
          this.#makeVoter(nodeId);
          break;
        case ConfChangeType.addLearnerNode:
          this.#makeLearner(nodeId);
          break;
        case ConfChangeType.removeNode:
          this.#remove(nodeId);
          break;
        case ConfChangeType.updateNode:
          break;
        default:
          return `unknown type of change ${String(type)}`;
      }
    }
    return this.voters.size === 0 ? "removed all voters" : undefined;
  }

  #makeVoter(id: MemberId): void {
    if (!this.#isMember(id)) this.fresh.add(id);
    this.learners.delete(id);
    this.learnersNext.delete(id);
    this.voters.add(id);
  }

  #makeLearner(id: MemberId): void {
    if (!this.#isMember(id)) {
      this.fresh.add(id);
      this.learners.add(id);
      return;
    }
    if (this.learners.has(id)) return;
    this.voters.delete(id);
    // A member cannot be an outgoing voter and a learner. It becomes a learner when the joint configuration ends.
    if (this.outgoing.has(id)) this.learnersNext.add(id);
    else this.learners.add(id);
  }

  #remove(id: MemberId): void {
    this.voters.delete(id);
    this.learners.delete(id);
    this.learnersNext.delete(id);
  }

  outcome(): ConfChangeOutcome {
    const configuration: Configuration = {
      voters: this.voters,
      outgoing: this.outgoing,
      learners: this.learners,
      learnersNext: this.learnersNext,
      autoLeave: this.autoLeave,
    };
    const fault = configurationFault(configuration);
    return fault === undefined ? { configuration, fresh: this.fresh } : { refused: fault };
  }
}

function simpleChange(from: Configuration, changes: readonly ConfChangeSingle[]): ConfChangeOutcome {
  if (isJoint(from)) return { refused: "can't apply simple config change in joint config" };
  const next = new ChangedConfiguration(from);
  const refused = next.apply(changes);
  if (refused !== undefined) return { refused };
  let changed = 0;
  for (const id of next.voters) if (!from.voters.has(id)) changed += 1;
  for (const id of from.voters) if (!next.voters.has(id)) changed += 1;
  if (changed > 1) return { refused: "more than one voter changed without entering joint config" };
  return next.outcome();
}

function enterJoint(from: Configuration, autoLeave: boolean, changes: readonly ConfChangeSingle[]): ConfChangeOutcome {
  if (isJoint(from)) return { refused: "config is already joint" };
  if (from.voters.size === 0) return { refused: "can't make a zero-voter config joint" };
  const next = new ChangedConfiguration(from);
  for (const id of from.voters) next.outgoing.add(id);
  next.autoLeave = autoLeave;
  const refused = next.apply(changes);
  return refused === undefined ? next.outcome() : { refused };
}

function leaveJoint(from: Configuration): ConfChangeOutcome {
  if (!isJoint(from)) return { refused: "can't leave a non-joint config" };
  const next = new ChangedConfiguration(from);
  for (const id of next.learnersNext) next.learners.add(id);
  next.learnersNext.clear();
  next.outgoing.clear();
  next.autoLeave = false;
  return next.outcome();
}

/**
 * Returns the configuration after a change, without applying it.
 *
 * With an automatic transition, a single change is applied directly, several changes enter a joint configuration, and
 * an empty list leaves it. With a joint transition, changes always enter a joint configuration.
 *
 * @returns `refused` with the reason if the change is not possible.
 */
export function changeConfiguration(from: Configuration, change: ConfChange | ConfChangeV2): ConfChangeOutcome {
  const { transition, changes } = toChangeV2(change);
  if (transition === ConfChangeTransition.auto) {
    if (changes.length === 0) return leaveJoint(from);
    if (changes.length === 1) return simpleChange(from, changes);
  }
  return enterJoint(from, transition !== ConfChangeTransition.jointExplicit, changes);
}
