/** Rows for the simple format and for tables. */
import type { HashKVResponse, StatusResponse } from "@quorate/api";
import { hexId } from "@quorate/base";
import type { MembersResponse } from "./messages.ts";
import { humanBytes } from "./go-text.ts";

/** Health of one endpoint. `error` is empty if it is healthy. */
export interface EndpointHealth {
  readonly endpoint: string;
  readonly health: boolean;
  /** A Go duration. Empty if the client could not be opened. */
  readonly took: string;
  readonly error: string;
}

export interface EndpointStatus {
  readonly endpoint: string;
  readonly status: StatusResponse;
}

export interface EndpointHash {
  readonly endpoint: string;
  readonly hash: HashKVResponse;
}

export interface TextTable {
  readonly header: readonly string[];
  readonly rows: readonly (readonly string[])[];
}

export function memberTable(r: MembersResponse): TextTable {
  return {
    header: ["ID", "Status", "Name", "Peer Addrs", "Client Addrs", "Is Learner"],
    rows: r.members.map((m) => [
      hexId(m.id),
      m.name === "" ? "unstarted" : "started",
      m.name,
      m.peerUrls.join(","),
      m.clientUrls.join(","),
      String(m.isLearner),
    ]),
  };
}

export function healthTable(list: readonly EndpointHealth[]): TextTable {
  return {
    header: ["endpoint", "health", "took", "error"],
    rows: list.map((h) => [h.endpoint, String(h.health), h.took, h.error]),
  };
}

/** Returns the unused part of the file in percent. 0 for an empty file. */
function unusedPercent(size: number, inUse: number): number {
  return size === 0 ? 0 : 100 - Math.trunc((inUse * 100) / size);
}

export function statusTable(list: readonly EndpointStatus[]): TextTable {
  return {
    header: [
      "endpoint",
      "ID",
      "version",
      "storage version",
      "db size",
      "in use",
      "percentage not in use",
      "quota",
      "is leader",
      "is learner",
      "raft term",
      "raft index",
      "raft applied index",
      "errors",
      "downgrade target version",
      "downgrade enabled",
    ],
    rows: list.map(({ endpoint, status: s }) => [
      endpoint,
      hexId(s.header?.memberId ?? 0n),
      s.version,
      s.storageVersion,
      humanBytes(s.dbSize),
      humanBytes(s.dbSizeInUse),
      `${unusedPercent(s.dbSize, s.dbSizeInUse)}%`,
      humanBytes(Number(BigInt.asUintN(64, s.dbSizeQuota))),
      String(s.leader === (s.header?.memberId ?? 0n)),
      String(s.isLearner),
      String(s.raftTerm),
      String(s.raftIndex),
      String(s.raftAppliedIndex),
      s.errors.join(", "),
      s.downgradeInfo?.targetVersion ?? "",
      String(s.downgradeInfo?.enabled ?? false),
    ]),
  };
}

export function hashTable(list: readonly EndpointHash[]): TextTable {
  return {
    header: ["endpoint", "hash", "hash_revision"],
    rows: list.map(({ endpoint, hash }) => [endpoint, String(hash.hash), String(hash.hashRevision)]),
  };
}
