/** The codes of all findings. They are stable, for scripts. `npm run reference` writes them into the manual. */

/** `critical`: writes fail or data is in danger now. `warning`: it will be, or the next failure will hurt more. */
export type Severity = "critical" | "warning";

/** The meaning of each code, by its severity. */
export const findingCodes = {
  critical: {
    "alarm-corrupt": "The CORRUPT alarm is active, so writes fail.",
    "alarm-nospace": "The NOSPACE alarm is active, so writes fail.",
    "certificate-expired": "A certificate of a member or of this client has expired.",
    "choice-waits":
      "Split brain: the cluster has two branches after a recovery or a restore. Only an operator can choose one.",
    "data-differs":
      "Members or directories hold different keys at the same revision, or members have different revisions after the same entries.",
    "database-damaged": "The database in a directory cannot be read.",
    "database-foreign": "The database in a directory comes from a restore, and the WAL was not written with it.",
    "database-missing": "A directory has no database.",
    "different-clusters": "The endpoints or directories belong to clusters with different IDs.",
    "directory-empty": "A directory has neither a WAL nor a database.",
    "disk-full": "A disk has less than 64 MB free, so its member stops when its files must grow.",
    "files-deleted": "The files of a running member were deleted or moved, so a restart loses its data.",
    "log-damaged": "The WAL in a directory cannot be read.",
    "log-misplaced": "The WAL lies in the data directory, and not in --wal-dir.",
    "log-missing": "A directory has a database, but no WAL.",
    "log-truncated": "The WAL in a directory ends before the last entry that the database contains.",
    "members-disagree": "The members have different lists of members.",
    "no-answer":
      "None of the given endpoints has told its status. The evidence says which ones have refused, and which ones were late.",
    "no-quorum":
      "The cluster has no quorum, so it cannot write. If the title says that the quorum is unknown, only answers are missing.",
    "no-tolerance":
      "The next failure of a voter stops the cluster. A cluster with a single voter does not get this finding.",
    "split-cluster": "The endpoints or directories have the same cluster ID, but different timelines.",
    "version-too-new": "The database in a directory has a version that this release cannot serve.",
    "writes-stalled": "The leader hears a quorum, but too few voters store its entries, so writes stand still.",
  },
  warning: {
    "access-denied": "Members do not tell this user their status, so most checks are missing.",
    "account-nearly-full":
      "Clients use 80 % of a memory budget, such as that for watches. The finding names the largest holder.",
    "certificate-expiring":
      "A certificate of a member or of this client is in the last fifth of its lifetime, and in its last 30 days.",
    "client-refused":
      "Members have refused one client at least five times, last within six minutes, for a permission, a login or a certificate.",
    "client-url-unreachable": "A member works, but does not answer at the client URL that it advertises.",
    "clock-differs": "The clock of a member or of this machine differs from the others by more than 30 seconds.",
    "cluster-key-outdated": "A member has started with an outdated cluster key. It votes, but refuses clients.",
    "cluster-key-refused": "A member cannot use the changed file of its cluster key.",
    "cluster-key-rotation":
      "A rotation of the cluster key is under way. The finding says whether its next step is safe.",
    "different-versions": "The members run different versions.",
    "directory-in-use": "A member is running in the directory, so doctor cannot read it.",
    "copy-refused": "A directory does not start, because its member has also run with another one.",
    "disk-nearly-full": "A disk has no space for a second copy of the database and 512 MiB more.",
    "endpoint-unreachable": "A given endpoint does not answer, and no member advertises it.",
    "even-voters": "The number of voters is even. The cluster survives no more failures than with one voter fewer.",
    "files-aside": "A data directory holds the files of a former member.",
    "free-space": "At least half of a database file is free space, which a defragmentation gives back.",
    "frequent-elections":
      "Leaders that still run have lost their leadership three times within five minutes, without a handover.",
    "learner-unstarted":
      "A learner was added, but has never started or cannot be reached. It can block the next addition.",
    "link-cut": "Two members reach the leader, but not each other, so they cannot elect the next one together.",
    "link-flapping": "One member has lost its contact with the leader three times within five minutes.",
    "lopsided-zones": "The voters are spread unevenly, so one zone has more of them than it should.",
    "machine-blocked": "A machine stops instead of joining, because it cannot quarantine a third folder.",
    "member-dead": "A member answers neither the other members nor doctor.",
    "member-fenced": "A member is fenced because its disk is in doubt, so its vote does not count.",
    "member-flapping": "A member stops and starts again and again.",
    "member-isolated": "A member answers doctor, but has no contact with the other members.",
    "member-lagging": "A member lacks entries that the others have committed.",
    "member-removed": "A directory belongs to a member that was removed from its cluster.",
    "member-stalled": "A member runs, but applies no entries, because its disk hangs.",
    "member-twice": "Several directories belong to the same member.",
    "member-unstarted":
      "A voter was added, but has never started or cannot be reached. It already counts for the quorum.",
    "name-unresolved": "The host name in a peer URL does not resolve.",
    "no-access": "This user may not read the directory.",
    "memory-nearly-full": "Keys and old revisions nearly fill their memory budget, and no compaction frees it.",
    "no-compaction": "Many old revisions were never compacted, so the database grows until it is full.",
    "peer-certificate-refused": "New connections between members fail because of a certificate.",
    "peer-connections-fail": "Members work over their open connections, but new ones get no answer.",
    "peer-port-weaker":
      "Users or certificates protect the client port, but strangers or clients can use the peer port.",
    "peer-url-default": "The cluster has stored etcd's default peer URL for a member whose flags name another one.",
    "peer-url-unreachable": "A member does not listen at the peer URL that the cluster has stored for it.",
    "quota-nearly-full": "A database has reached 80 % of its quota, or 95 % while compact-near-quota works.",
    "revocation-missing": "A member lacks a revocation of the cluster key, so it accepts revoked credentials.",
    "slow-cpu": "The process of a member often does not get to run.",
    "slow-disk": "The disk of the WAL or of the database of a member has been slow in the last seconds.",
    "slow-network": "The round trips from one member to all others have become much longer.",
    "tls-files-refused": "A member cannot use its changed certificates, CAs or revocation lists.",
    "tls-not-enforced": "A member has TLS flags that enforce nothing, so everyone can connect.",
    "user-certificate-expiring": "The certificate of a connected client expires soon, or has expired.",
    "users-unlimited":
      "A user without the role root has connected with credentials of the cluster key, and has all rights because authentication is off. This warning does not change the exit code.",
    "vote-waits":
      "An added member has caught up, but gets no vote, mostly because the others cannot call its peer port.",
  },
} as const;

export type CodeOf<Level extends Severity> = keyof (typeof findingCodes)[Level];
