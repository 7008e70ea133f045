/** Which members of a test cluster can form a majority. Clients may have changed the members since the start. */
import type { RemoteMember } from "@quorate/datadir";
import type { HostedMember } from "./hosted-member.ts";

type Listed = Pick<RemoteMember, "peerUrls" | "isLearner">;

export class Quorum {
  readonly #members: readonly HostedMember[];
  /** The last list that `#current` has returned. */
  #known: readonly Listed[] | undefined;

  constructor(members: readonly HostedMember[]) {
    this.#members = members;
  }

  /** Returns the list of the most current member. Undefined while that one still applies changes. */
  #current(): readonly Listed[] | undefined {
    const cores = this.#members.flatMap(({ core }) => core ?? []);
    const [newest] = cores.sort((a, b) => b.applied - a.applied);
    return newest === undefined || newest.applied < newest.committed
      ? undefined
      : newest.stateMachine.membership.list();
  }

  /** Undefined for a guest: a member that has joined from outside. */
  #hostOf({ peerUrls }: Listed): HostedMember | undefined {
    return this.#members.find(({ peerUrl }) => peerUrls.includes(peerUrl));
  }

  /** Call this when all members start without data. */
  forget(): void {
    this.#known = undefined;
  }

  /** Tells whether a client has added, removed, demoted or moved a member. */
  hasOtherMembers(): boolean {
    const listed = this.#current();
    const isFirst = (one: Listed): boolean => !one.isLearner && this.#hostOf(one) !== undefined;
    return listed !== undefined && (listed.length !== this.#members.length || !listed.every(isFirst));
  }

  /** Returns the running members that reach a majority of the voters. Empty if there is none. */
  majority(without?: HostedMember): HostedMember[] {
    this.#known = this.#current() ?? this.#known;
    const listed = this.#known?.map((one) => this.#hostOf(one)) ?? this.#members;
    const voters = listed.filter((_member, at) => this.#known?.[at]?.isLearner !== true);
    const running = this.#members
      .filter((member) => member.mustRejoin || listed.includes(member))
      .filter((member) => member.isUp && !member.isPaused && member !== without);
    // Guests count as running, and reach all sides.
    const votesIn = (side: readonly HostedMember[]): number =>
      voters.filter((voter) => voter === undefined || side.includes(voter)).length;
    const sides = running.map(({ partitionId }) => running.filter((other) => other.partitionId === partitionId));
    return sides.find((side) => votesIn(side) * 2 > voters.length) ?? [];
  }
}
