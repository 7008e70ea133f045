import type { MemberId } from "@quorate/base";
import type { RaftConfig } from "@quorate/raft";
import type { ClusterMembership } from "@quorate/state";
import type { MemberOptions, MemberPorts } from "./options.ts";

const mib = 1024 * 1024;

/** Returns the settings of Raft. They equal those of etcd. */
export function raftConfig(
  options: MemberOptions,
  id: MemberId,
  ports: MemberPorts,
  hooks: Required<Pick<RaftConfig, "snapshot" | "storedEntries" | "allowsVote" | "onEvent">>,
): RaftConfig {
  return {
    id,
    electionTicks: electionTicks(options),
    heartbeatTicks: 1,
    random: ports.random,
    preVote: options.preVote,
    checkQuorum: true,
    sizePerMessageMax: mib / 2,
    inflightMessagesMax: 512,
    // Entries from the WAL are in memory until they are sent, outside of the log.
    inflightBytesMax: Math.max(mib, options.memory.log / 4),
    uncommittedBytesMax: 1024 * mib,
    committedBytesPerReadyMax: 64 * mib,
    ...hooks,
  };
}

/** Returns the election timeout in heartbeats. */
export const electionTicks = (options: MemberOptions): number =>
  Math.max(2, Math.floor(options.electionMs / options.heartbeatMs));

/** Tells whether this member is the only voter. It then does not need to wait for a leader. */
export function isOnlyVoter(membership: ClusterMembership, self: MemberId): boolean {
  const voters = membership.list().filter((member) => !member.isLearner);
  return voters.length === 1 && voters[0]?.id === self;
}
