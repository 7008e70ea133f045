/** What must always hold, and where that comes from. */
export interface Invariant {
  readonly statement: string;
  /** A section (§) of Ongaro's dissertation "Consensus: Bridging Theory and Practice", or another origin. */
  readonly source: string;
  /** The files below `sim/src` that check it. */
  readonly files: readonly string[];
}

/** IDs of invariants. I18, G4 and G6 are not in use. */
export type InvariantId =
  | "I1"
  | "I2"
  | "I3"
  | "I4"
  | "I5"
  | "I6"
  | "I7"
  | "I8"
  | "I9"
  | "I10"
  | "I11"
  | "I12"
  | "I13"
  | "I14"
  | "I15"
  | "I16"
  | "I17"
  | "I19"
  | "I20"
  | "I21"
  | "I22"
  | "I23"
  | "I24"
  | "I25"
  | "I26"
  | "G1"
  | "G2"
  | "G3"
  | "G5"
  | "G7"
  | "G8"
  | "G9";

/**
 * The invariants that the simulator checks. Those with an I hold after each event, those with a G for a run as a whole.
 */
export const invariants: Readonly<Record<InvariantId, Invariant>> = {
  I1: {
    statement: "Each term has at most one leader, and a majority elected it.",
    source: "§3.4",
    files: ["invariants/election-safety.ts"],
  },
  I2: {
    statement: "Entries with the same index and term are equal in all logs, and so is everything before them.",
    source: "§3.5",
    files: ["invariants/log-matching.ts"],
  },
  I3: {
    statement:
      "A new leader has all entries that were committed in earlier terms. It commits by counting only entries of its own term.",
    source: "§3.6",
    files: ["invariants/leader-completeness.ts"],
  },
  I4: {
    statement: "All members apply the same entry at the same index, and have the same state afterwards.",
    source: "§3.6.3",
    files: ["invariants/state-machine-safety.ts"],
  },
  I5: {
    statement: "A committed entry is on the disks of a majority. A member acknowledges only what is on its disk.",
    source: "§3.5, §3.8",
    files: ["invariants/committed-durable.ts", "invariants/durable-promises.ts"],
  },
  I6: {
    statement:
      "A leader never replaces its own entries. Term, commit index and applied index never decrease. A member votes once in a term, also across restarts.",
    source: "§3.4, §3.8",
    files: ["invariants/monotonicity.ts", "invariants/durable-promises.ts"],
  },
  I7: {
    statement:
      "Snapshot index ≤ applied index ≤ commit index ≤ last index. The database is never ahead of the log on disk.",
    source: "docs/adr/0003",
    files: ["invariants/order.ts"],
  },
  I8: {
    statement:
      "A member that asks for votes has applied all membership changes that it knows to be committed. At most one more is in its log.",
    source: "etcd's Raft library",
    files: ["invariants/config-lag.ts"],
  },
  I9: {
    statement:
      "If two members could both be elected now, each majority of the one shares a voter with each majority of the other.",
    source: "§4.1",
    files: ["invariants/config-overlap.ts"],
  },
  I10: {
    statement: "A log holds at most one uncommitted membership change.",
    source: "§4.1",
    files: ["invariants/one-change.ts"],
  },
  I11: {
    statement:
      "Raft's configuration and the members in the database agree, on all members. A removed ID never returns.",
    source: "etcd",
    files: ["invariants/membership-agreement.ts"],
  },
  I12: {
    statement: "A member that votes still has all committed entries that it ever acknowledged.",
    source: "§3.8",
    files: ["invariants/amnesia.ts"],
  },
  I13: {
    statement:
      "A linearizable read returns the state at a revision between its start and its end. A majority has confirmed the leader after the read began.",
    source: "§6.4",
    files: ["invariants/reads.ts", "invariants/read-quorum.ts"],
  },
  I14: {
    statement: "Each writing transaction increases the revision by exactly one, on all members.",
    source: "etcd",
    files: ["invariants/state-machine-safety.ts"],
  },
  I15: {
    statement: "A watch delivers each event once and in order, and never splits a revision.",
    source: "etcd",
    files: ["clients/watch-clients.ts"],
  },
  I16: {
    statement:
      "A lease does not end before its time. Only the leader of the current term ends it, and its keys end with it. After its revocation, no request finds it.",
    source: "etcd",
    files: ["invariants/lease-time.ts", "clients/leases/lease-clients.ts"],
  },
  I17: {
    statement: "Every revision from the last compaction on can be read, and is unchanged.",
    source: "etcd",
    files: ["invariants/state-machine-safety.ts"],
  },
  I19: {
    statement: "Queues stay within their bounds, and caches hold what they count.",
    source: "ARCHITECTURE.md",
    files: ["invariants/resources.ts"],
  },
  I20: {
    statement: "No member mixes two timelines, follows the leader of another one, or replaces its committed entries.",
    source: "this project",
    files: ["timelines/timelines.ts"],
  },
  I21: {
    statement: "Committed entries are lost only on purpose, or when no member can know.",
    source: "this project",
    files: ["timelines/unknowable-losses.ts"],
  },
  I22: {
    statement: "No member is fenced or stopped by mistake. The losing member of a conflict stops serving.",
    source: "this project",
    files: ["timelines/stops.ts", "timelines/meetings.ts"],
  },
  I23: {
    statement: "One operation runs at a time. Each has one start and one outcome, and this outcome is true.",
    source: "this project",
    files: ["invariants/operation-outcomes.ts"],
  },
  I24: {
    statement: "No action of the policy lowers the tolerance. After the faults have ended, its actions end too.",
    source: "this project",
    files: ["invariants/policy-actions.ts", "operators/policy-site.ts"],
  },
  I25: {
    statement: "A write enters a log only in a term in which its own member has proposed it.",
    source: "docs/adr/0004",
    files: ["invariants/proposal-terms.ts"],
  },
  I26: {
    statement:
      "A member proposes a write again only if no earlier copy can be committed. After its call has ended, it proposes the write in no later term.",
    source: "docs/adr/0004",
    files: ["invariants/proposal-terms.ts"],
  },
  G1: {
    statement: "What clients saw is strictly serializable.",
    source: "etcd",
    files: ["clients/history-check.ts", "clients/clients.ts"],
  },
  G2: {
    statement:
      "An acknowledged write is in the committed log exactly once. Keys change only by requests of clients and by leases that end.",
    source: "etcd",
    files: ["clients/history-check.ts", "clients/clients.ts"],
  },
  G3: {
    statement: "Members at the same revision have the same hash.",
    source: "etcd's HashKV",
    files: ["operators/maintenance.ts", "healing.ts"],
  },
  G5: {
    statement:
      "Only the first client in the queue of a lock holds it. A client that lost the lock cannot write what it protects.",
    source: "etcd's locks",
    files: ["clients/leases/lock-history.ts"],
  },
  G7: {
    statement:
      "After the last fault, a write succeeds within three election timeouts and 2 s (without pre-votes: 65 election timeouts and 2 s), and all members converge within 30 s.",
    source: "this project",
    files: ["healing.ts"],
  },
  G8: {
    statement: "No event throws, and no member stops because of a bug.",
    source: "this project",
    files: ["world.ts"],
  },
  G9: {
    statement: "At the end, all members agree on who the members are.",
    source: "etcd",
    files: ["healing.ts"],
  },
};

/** Returns an ID with the statement of its invariant, or the ID alone when it names something else. */
export function withStatement(id: string): string {
  return Object.hasOwn(invariants, id) ? `${id} (${invariants[id as InvariantId].statement})` : id;
}
