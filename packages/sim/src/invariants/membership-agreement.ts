import { hexId, type LogIndex, type MemberId } from "@quorate/base";
import type { ConfState } from "@quorate/raft";
import type { ClusterMembership } from "@quorate/state";
import { check } from "./violation.ts";

const idList = (ids: readonly MemberId[]): string => ids.map(hexId).join(" ");

export const describeConfState = (state: ConfState): string =>
  `voters ${idList(state.voters)}; learners ${idList(state.learners)}; outgoing ${idList(state.votersOutgoing)}; ` +
  `next ${idList(state.learnersNext)}; ${state.autoLeave}`;

const describeMembers = (membership: ClusterMembership): string =>
  membership
    .list()
    .map(({ id, isLearner, peerUrls }) => `${hexId(id)} ${isLearner} ${peerUrls.join()}`)
    .join("; ");

/**
 * I11: Raft's configuration, the members in the database and the members in memory agree, and are equal on all members
 * that applied the same changes. A removed ID never returns.
 */
export class MembershipAgreement {
  readonly #known: Map<LogIndex, string> = new Map();
  readonly #removed: Set<MemberId> = new Set();

  /** @param changeIndex index of the last change of members that was applied. */
  onConfig(name: string, changeIndex: LogIndex, membership: ClusterMembership, config: ConfState): void {
    const members = describeMembers(membership);
    const text = `${members} | ${describeConfState(config)}`;
    const known = this.#known.get(changeIndex);
    if (known === undefined) this.#known.set(changeIndex, text);
    else check(known === text, "I11", () => `${name} has after change ${changeIndex}: ${text}; another has: ${known}`);
    for (const id of membership.removed()) this.#removed.add(id);
    for (const { id } of membership.list()) {
      check(!this.#removed.has(id) || membership.removed().includes(id) === false, "I11", () => `${hexId(id)} is back`);
    }
    const implied = membership.confState();
    check(
      describeConfState(implied) === describeConfState(config),
      "I11",
      () => `${name} records ${describeConfState(implied)}, raft has ${describeConfState(config)}`,
    );
  }
}
