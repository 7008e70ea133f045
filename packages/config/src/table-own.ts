import { define, type FlagDefinition } from "./definition.ts";
import { etcdVersionLine, etcdVersionsByLine } from "./version.ts";

/** Flags that etcd does not have. Their variables begin with `QUORATE_`. */
export const ownTable = {
  "Safe membership": [
    [
      "peers",
      "string",
      "",
      "The seed peers of quorate start: hosts, host:port or peer URLs. One DNS name may stand for many machines. Several lists add up.",
    ],
    [
      "cluster-key",
      "string",
      "",
      "The file from quorateutl cluster-key new. The member issues its own certificates from it, and requires certificates of members and clients.",
    ],
    [
      "insecure",
      "bool",
      "false",
      "Let quorate start run without TLS between the members. Everyone who reaches the peer port can then join the cluster.",
    ],
    [
      "standby",
      "bool",
      "false",
      "With quorate start: this member is at a distant site. It follows and serves clients, but only member apply or quorate recover gives it a vote.",
    ],
    [
      "zone",
      "string",
      "",
      "Failure domain of this member, such as a rack or a data center. A member without a zone counts as a zone of its own.",
    ],
    [
      "node",
      "string",
      "",
      "The machine on which the container of this member runs. Without --zone, the members on one node count as one zone.",
    ],
    [
      "rejoin",
      "bool",
      "false",
      "If the cluster knows another disk for this member, replace the old member by a new one. Otherwise start as usual, so the flag can stay in a service file.",
    ],
    [
      "rejoin-removed",
      "bool",
      "false",
      "With quorate start: a removed member joins again at its next start, and quarantines its old files. For supervisors that start only the wanted members, such as Kubernetes.",
    ],
    [
      "restored",
      "bool",
      "false",
      "The data directory is an older copy, for example from a snapshot of the machine. The member does not vote until that is safe.",
    ],
    [
      "trust-copy",
      "bool",
      "false",
      "The data directory is a copy that lacks no acknowledged write, so the member votes without waiting for the others. With an older copy, this can lose writes.",
    ],
    [
      "addresses-changed",
      "bool",
      "false",
      "The members have moved to the peer URLs in --initial-cluster. They find each other there and record the new URLs.",
    ],
    [
      "member-add-policy",
      "string",
      "learner-first",
      "When a member from member add gets its vote. learner-first: when it runs and has caught up. immediate: at once, as in etcd.",
      { choices: ["learner-first", "immediate"] },
    ],
    [
      "bootstrap-with-majority",
      "bool",
      "false",
      "Bootstrap a new cluster without waiting for every member in --initial-cluster, as etcd does. If a silent member has the data of this cluster, the others then serve an empty store.",
    ],
    [
      "jump-revision",
      "bool",
      "true",
      "Let --force-new-cluster raise the revision and mark all older ones as compacted, so that no resumed watch misses events.",
    ],
    [
      "ignore-open-ports",
      "bool",
      "false",
      "Let --force-new-cluster go on although the peer port of another member accepts connections.",
    ],
  ],
  Member: [
    [
      "audit-log",
      "string",
      "",
      "A file, stdout or stderr. It gets a JSON line with time and author for each change of keys, users and roles that this member receives, and for each membership change.",
    ],
    [
      "auto-defrag",
      "bool",
      "false",
      "Defragment the database when much of it is unused, one member at a time, and end the alarm NOSPACE when all members have free space. quorate start turns it on by default.",
    ],
    [
      "certificate-hosts",
      "string",
      "",
      "With --cluster-key: more host names or addresses at which clients call this member, such as that of a load balancer.",
    ],
    [
      "etcd-version",
      "string",
      etcdVersionLine as string,
      "The version of etcd that this member reports. When all members have 3.7, the cluster rises to it, and the way back to etcd 3.6 needs a downgrade.",
      { choices: Object.keys(etcdVersionsByLine) as readonly string[] },
    ],
    [
      "memory-limit",
      "string",
      "",
      "Memory for this member, such as 384MiB. The limits of its queues and caches derive from it. Default: the limit of the container, or half of the machine.",
    ],
  ],
} as const;

export const ownFlags: readonly FlagDefinition[] = define(ownTable);
