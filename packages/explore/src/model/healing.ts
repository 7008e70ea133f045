/**
 * Checks that a connected quorum can commit, if no further fault happens.
 *
 * During a change, a group is a quorum if it has a majority of each set of voters that its members may use. The oldest set
 * is that of the newest entry that one of its voters knows to be committed. The later sets are those in their logs. What only
 * a learner or a removed member knows does not count, because no candidate asks it.
 */
import { type MemberId, SeededRandom } from "@quorate/base";
import { type Message, MessageType } from "@quorate/raft";
import { putData, type Voters } from "./changes.ts";
import type { ExploredMember } from "./explored-member.ts";
import { ticksPerElection, type RaftHost } from "./raft-host.ts";

/** A group has this number of election timeouts to commit. */
const electionsMax = 50;

const hasVoteIn = ({ voters, votersOutgoing }: Voters, id: MemberId): boolean =>
  [...voters, ...votersOutgoing].includes(id);

function isQuorum(group: readonly RaftHost[]): boolean {
  const ids = group.map(({ raw }) => raw.id);
  const isMajority = (half: readonly MemberId[]): boolean =>
    half.length === 0 || 2 * half.filter((id) => ids.includes(id)).length > half.length;
  const decides = ({ voters, votersOutgoing }: Voters): boolean => isMajority(voters) && isMajority(votersOutgoing);
  const voting = group.filter((host) => hasVoteIn(host.votersAt(host.raw.commit), host.raw.id));
  const commit = Math.max(...voting.map(({ raw }) => raw.commit));
  const decidesFromCommit = (host: RaftHost): boolean => {
    const { firstIndex, lastIndex } = host.raw;
    for (let index = Math.max(commit, firstIndex - 1); index <= lastIndex; index++)
      if (!decides(host.votersAt(index))) return false;
    return true;
  };
  return voting.length > 0 && group.every(decidesFromCommit);
}

/** Lets the members work and talk until they are silent. */
function settle(group: readonly RaftHost[]): void {
  const work = (host: RaftHost): Message[] => {
    const sent = [...host.sync(), ...host.drain()];
    if (!host.hasWaitingChange) return sent;
    host.applyChange();
    return [...sent, ...work(host)];
  };
  const queue = group.flatMap(work);
  const hostOf = (id: MemberId): RaftHost | undefined => group.find(({ raw }) => raw.id === id);
  for (const message of queue) {
    const receiver = hostOf(message.to);
    if (receiver === undefined) continue;
    receiver.raw.step(message);
    if (message.type === MessageType.snap) hostOf(message.from)?.raw.reportSnapshot(message.to, true);
    queue.push(...work(receiver));
  }
}

/** Tells whether the group applies a new put, and leaves an automatic joint configuration. */
function commitsAgain(group: readonly RaftHost[]): boolean {
  const random = new SeededRandom(1);
  for (const host of group) {
    host.startTimers(random);
    for (const { id } of host.raw.status().progress) host.raw.reportSnapshot(id, false);
  }
  /** The index of the new put, by the term of its leader. */
  const puts = new Map<number, number>();
  for (let tick = 0; tick < electionsMax * ticksPerElection; tick++) {
    settle(group);
    for (const { raw } of group) {
      raw.tick();
      if (raw.role !== "leader") continue;
      const { config } = raw.status();
      // The core leaves it to its caller to end the leadership of a member that has lost its vote.
      if (!hasVoteIn(config, raw.id)) raw.raiseTerm(raw.term + 1);
      else if (!puts.has(raw.term) && raw.propose([putData]).kind === "accepted") puts.set(raw.term, raw.lastIndex);
      else if (raw.applied >= (puts.get(raw.term) ?? Number.POSITIVE_INFINITY) && !config.autoLeave) return true;
    }
  }
  return false;
}

/**
 * Tries each quorum, while the other members are down. A member that has lost data is in none.
 *
 * @param load returns new copies of the members.
 * @returns the fault.
 */
export function stuckQuorum(load: () => readonly ExploredMember[]): string | undefined {
  const hostsOf = (): RaftHost[] => load().flatMap(({ host, hasLostData }) => (hasLostData ? [] : host));
  const hosts = hostsOf();
  for (let bits = 1; bits < 2 ** hosts.length; bits++) {
    const isIn = (_host: RaftHost, at: number): boolean => ((bits >> at) & 1) === 1;
    const group = hosts.filter(isIn);
    if (!isQuorum(group)) continue;
    const names = group.map(({ raw }) => `m${raw.id}`).join(" ");
    try {
      if (!commitsAgain(hostsOf().filter(isIn))) return `a quorum cannot go on: ${names}`;
    } catch (error) {
      return `an invariant fails while ${names} go on: ${error instanceof Error ? error.message : String(error)}`;
    }
  }
  return undefined;
}
