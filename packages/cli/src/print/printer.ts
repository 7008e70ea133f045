import type {
  AlarmResponse,
  DeleteRangeResponse,
  DowngradeResponse,
  HashKVResponse,
  LeaseGrantResponse,
  LeaseKeepAliveResponse,
  LeaseLeasesResponse,
  LeaseRevokeResponse,
  LeaseTimeToLiveResponse,
  MoveLeaderResponse,
  PutResponse,
  RangeResponse,
  StatusResponse,
  TxnResponse,
} from "@quorate/api";
import type { LeaseId } from "@quorate/base";
import type { AuthOutput } from "./auth.ts";
import type { MembersResponse, WatchAnswer } from "./messages.ts";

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

/** A change of one member. `encoded` is the response for the protobuf format. */
export interface MemberChange {
  readonly kind: "add" | "remove" | "update" | "promote";
  readonly id: bigint;
  readonly response: MembersResponse;
  readonly encoded: Uint8Array;
}

/** Receives the output of a printer. */
export interface Sink {
  out(text: string | Uint8Array): void;
  err(text: string): void;
}

/** One output format. For an unsupported response it throws `CommandError`: after the request, as etcdctl does. */
export interface Printer {
  get(r: RangeResponse): void;
  put(r: PutResponse): void;
  del(r: DeleteRangeResponse): void;
  txn(r: TxnResponse): void;
  memberList(r: MembersResponse, encoded: Uint8Array): void;
  memberChange(change: MemberChange): void;
  health(list: readonly EndpointHealth[]): void;
  status(list: readonly EndpointStatus[]): void;
  hash(list: readonly EndpointHash[]): void;
  moveLeader(leader: bigint, target: bigint, r: MoveLeaderResponse): void;
  alarm(r: AlarmResponse): void;
  /** @param action the command: "validate", "enable" or "cancel". */
  downgrade(action: string, r: DowngradeResponse): void;
  watch(r: WatchAnswer): void;
  leaseGrant(r: LeaseGrantResponse): void;
  leaseRevoke(id: LeaseId, r: LeaseRevokeResponse): void;
  leaseKeepAlive(r: LeaseKeepAliveResponse): void;
  /** @param withKeys the request asked for the keys of the lease. */
  leaseTimeToLive(r: LeaseTimeToLiveResponse, withKeys: boolean): void;
  leases(r: LeaseLeasesResponse): void;
  auth(output: AuthOutput): void;
}
