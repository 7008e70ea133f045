// Generated from the services in proto/ by `npm run gen`. Do not edit.
import { type RangeRequest, decodeRangeRequest, type RangeResponse, encodeRangeResponse, type RangeStreamResponse, encodeRangeStreamResponse, type PutRequest, decodePutRequest, type PutResponse, encodePutResponse, type DeleteRangeRequest, decodeDeleteRangeRequest, type DeleteRangeResponse, encodeDeleteRangeResponse, type TxnRequest, decodeTxnRequest, type TxnResponse, encodeTxnResponse, type CompactionRequest, decodeCompactionRequest, type CompactionResponse, encodeCompactionResponse, type WatchRequest, decodeWatchRequest, type WatchResponse, encodeWatchResponse, type LeaseGrantRequest, decodeLeaseGrantRequest, type LeaseGrantResponse, encodeLeaseGrantResponse, type LeaseRevokeRequest, decodeLeaseRevokeRequest, type LeaseRevokeResponse, encodeLeaseRevokeResponse, type LeaseKeepAliveRequest, decodeLeaseKeepAliveRequest, type LeaseKeepAliveResponse, encodeLeaseKeepAliveResponse, type LeaseTimeToLiveRequest, decodeLeaseTimeToLiveRequest, type LeaseTimeToLiveResponse, encodeLeaseTimeToLiveResponse, type LeaseLeasesRequest, decodeLeaseLeasesRequest, type LeaseLeasesResponse, encodeLeaseLeasesResponse, type MemberAddRequest, decodeMemberAddRequest, type MemberAddResponse, encodeMemberAddResponse, type MemberRemoveRequest, decodeMemberRemoveRequest, type MemberRemoveResponse, encodeMemberRemoveResponse, type MemberUpdateRequest, decodeMemberUpdateRequest, type MemberUpdateResponse, encodeMemberUpdateResponse, type MemberListRequest, decodeMemberListRequest, type MemberListResponse, encodeMemberListResponse, type MemberPromoteRequest, decodeMemberPromoteRequest, type MemberPromoteResponse, encodeMemberPromoteResponse, type AlarmRequest, decodeAlarmRequest, type AlarmResponse, encodeAlarmResponse, type StatusRequest, decodeStatusRequest, type StatusResponse, encodeStatusResponse, type DefragmentRequest, decodeDefragmentRequest, type DefragmentResponse, encodeDefragmentResponse, type HashRequest, decodeHashRequest, type HashResponse, encodeHashResponse, type HashKVRequest, decodeHashKVRequest, type HashKVResponse, encodeHashKVResponse, type SnapshotRequest, decodeSnapshotRequest, type SnapshotResponse, encodeSnapshotResponse, type MoveLeaderRequest, decodeMoveLeaderRequest, type MoveLeaderResponse, encodeMoveLeaderResponse, type DowngradeRequest, decodeDowngradeRequest, type DowngradeResponse, encodeDowngradeResponse, type AuthEnableRequest, decodeAuthEnableRequest, type AuthEnableResponse, encodeAuthEnableResponse, type AuthDisableRequest, decodeAuthDisableRequest, type AuthDisableResponse, encodeAuthDisableResponse, type AuthStatusRequest, decodeAuthStatusRequest, type AuthStatusResponse, encodeAuthStatusResponse, type AuthenticateRequest, decodeAuthenticateRequest, type AuthenticateResponse, encodeAuthenticateResponse, type AuthUserAddRequest, decodeAuthUserAddRequest, type AuthUserAddResponse, encodeAuthUserAddResponse, type AuthUserGetRequest, decodeAuthUserGetRequest, type AuthUserGetResponse, encodeAuthUserGetResponse, type AuthUserListRequest, decodeAuthUserListRequest, type AuthUserListResponse, encodeAuthUserListResponse, type AuthUserDeleteRequest, decodeAuthUserDeleteRequest, type AuthUserDeleteResponse, encodeAuthUserDeleteResponse, type AuthUserChangePasswordRequest, decodeAuthUserChangePasswordRequest, type AuthUserChangePasswordResponse, encodeAuthUserChangePasswordResponse, type AuthUserGrantRoleRequest, decodeAuthUserGrantRoleRequest, type AuthUserGrantRoleResponse, encodeAuthUserGrantRoleResponse, type AuthUserRevokeRoleRequest, decodeAuthUserRevokeRoleRequest, type AuthUserRevokeRoleResponse, encodeAuthUserRevokeRoleResponse, type AuthRoleAddRequest, decodeAuthRoleAddRequest, type AuthRoleAddResponse, encodeAuthRoleAddResponse, type AuthRoleGetRequest, decodeAuthRoleGetRequest, type AuthRoleGetResponse, encodeAuthRoleGetResponse, type AuthRoleListRequest, decodeAuthRoleListRequest, type AuthRoleListResponse, encodeAuthRoleListResponse, type AuthRoleDeleteRequest, decodeAuthRoleDeleteRequest, type AuthRoleDeleteResponse, encodeAuthRoleDeleteResponse, type AuthRoleGrantPermissionRequest, decodeAuthRoleGrantPermissionRequest, type AuthRoleGrantPermissionResponse, encodeAuthRoleGrantPermissionResponse, type AuthRoleRevokePermissionRequest, decodeAuthRoleRevokePermissionRequest, type AuthRoleRevokePermissionResponse, encodeAuthRoleRevokePermissionResponse } from "./rpc.gen.ts";
import { type HealthCheckRequest, decodeHealthCheckRequest, type HealthCheckResponse, encodeHealthCheckResponse, type HealthListRequest, decodeHealthListRequest, type HealthListResponse, encodeHealthListResponse } from "./health.gen.ts";
import { type LockRequest, decodeLockRequest, type LockResponse, encodeLockResponse, type UnlockRequest, decodeUnlockRequest, type UnlockResponse, encodeUnlockResponse } from "./lock.gen.ts";
import { type CampaignRequest, decodeCampaignRequest, type CampaignResponse, encodeCampaignResponse, type ProclaimRequest, decodeProclaimRequest, type ProclaimResponse, encodeProclaimResponse, type LeaderRequest, decodeLeaderRequest, type LeaderResponse, encodeLeaderResponse, type ResignRequest, decodeResignRequest, type ResignResponse, encodeResignResponse } from "./election.gen.ts";
import { type ClusterStatusRequest, decodeClusterStatusRequest, type ClusterStatusResponse, encodeClusterStatusResponse, type PlanRequest, decodePlanRequest, type Plan, encodePlan, type ApplyRequest, decodeApplyRequest, type Operation, encodeOperation, type OperationRequest, decodeOperationRequest, type HistoryRequest, decodeHistoryRequest, type HistoryResponse, encodeHistoryResponse, type CheckPeerRequest, decodeCheckPeerRequest, type CheckPeerResponse, encodeCheckPeerResponse, type GetSettingsRequest, decodeGetSettingsRequest, type SettingsResponse, encodeSettingsResponse, type SetSettingsRequest, decodeSetSettingsRequest, type TrafficRequest, decodeTrafficRequest, type TrafficResponse, encodeTrafficResponse, type AuthorsRequest, decodeAuthorsRequest, type AuthorsResponse, encodeAuthorsResponse } from "./quorate.gen.ts";
import { type ClientTrustRequest, decodeClientTrustRequest, type ClientTrustResponse, encodeClientTrustResponse } from "./trust.gen.ts";

/** The kind and the messages of each method, by its path. */
export interface MethodTypes {
  "/etcdserverpb.KV/Range": { kind: "unary"; request: RangeRequest; response: RangeResponse };
  "/etcdserverpb.KV/RangeStream": { kind: "server_stream"; request: RangeRequest; response: RangeStreamResponse };
  "/etcdserverpb.KV/Put": { kind: "unary"; request: PutRequest; response: PutResponse };
  "/etcdserverpb.KV/DeleteRange": { kind: "unary"; request: DeleteRangeRequest; response: DeleteRangeResponse };
  "/etcdserverpb.KV/Txn": { kind: "unary"; request: TxnRequest; response: TxnResponse };
  "/etcdserverpb.KV/Compact": { kind: "unary"; request: CompactionRequest; response: CompactionResponse };
  "/etcdserverpb.Watch/Watch": { kind: "bidi_stream"; request: WatchRequest; response: WatchResponse };
  "/etcdserverpb.Lease/LeaseGrant": { kind: "unary"; request: LeaseGrantRequest; response: LeaseGrantResponse };
  "/etcdserverpb.Lease/LeaseRevoke": { kind: "unary"; request: LeaseRevokeRequest; response: LeaseRevokeResponse };
  "/etcdserverpb.Lease/LeaseKeepAlive": { kind: "bidi_stream"; request: LeaseKeepAliveRequest; response: LeaseKeepAliveResponse };
  "/etcdserverpb.Lease/LeaseTimeToLive": { kind: "unary"; request: LeaseTimeToLiveRequest; response: LeaseTimeToLiveResponse };
  "/etcdserverpb.Lease/LeaseLeases": { kind: "unary"; request: LeaseLeasesRequest; response: LeaseLeasesResponse };
  "/etcdserverpb.Cluster/MemberAdd": { kind: "unary"; request: MemberAddRequest; response: MemberAddResponse };
  "/etcdserverpb.Cluster/MemberRemove": { kind: "unary"; request: MemberRemoveRequest; response: MemberRemoveResponse };
  "/etcdserverpb.Cluster/MemberUpdate": { kind: "unary"; request: MemberUpdateRequest; response: MemberUpdateResponse };
  "/etcdserverpb.Cluster/MemberList": { kind: "unary"; request: MemberListRequest; response: MemberListResponse };
  "/etcdserverpb.Cluster/MemberPromote": { kind: "unary"; request: MemberPromoteRequest; response: MemberPromoteResponse };
  "/etcdserverpb.Maintenance/Alarm": { kind: "unary"; request: AlarmRequest; response: AlarmResponse };
  "/etcdserverpb.Maintenance/Status": { kind: "unary"; request: StatusRequest; response: StatusResponse };
  "/etcdserverpb.Maintenance/Defragment": { kind: "unary"; request: DefragmentRequest; response: DefragmentResponse };
  "/etcdserverpb.Maintenance/Hash": { kind: "unary"; request: HashRequest; response: HashResponse };
  "/etcdserverpb.Maintenance/HashKV": { kind: "unary"; request: HashKVRequest; response: HashKVResponse };
  "/etcdserverpb.Maintenance/Snapshot": { kind: "server_stream"; request: SnapshotRequest; response: SnapshotResponse };
  "/etcdserverpb.Maintenance/MoveLeader": { kind: "unary"; request: MoveLeaderRequest; response: MoveLeaderResponse };
  "/etcdserverpb.Maintenance/Downgrade": { kind: "unary"; request: DowngradeRequest; response: DowngradeResponse };
  "/etcdserverpb.Auth/AuthEnable": { kind: "unary"; request: AuthEnableRequest; response: AuthEnableResponse };
  "/etcdserverpb.Auth/AuthDisable": { kind: "unary"; request: AuthDisableRequest; response: AuthDisableResponse };
  "/etcdserverpb.Auth/AuthStatus": { kind: "unary"; request: AuthStatusRequest; response: AuthStatusResponse };
  "/etcdserverpb.Auth/Authenticate": { kind: "unary"; request: AuthenticateRequest; response: AuthenticateResponse };
  "/etcdserverpb.Auth/UserAdd": { kind: "unary"; request: AuthUserAddRequest; response: AuthUserAddResponse };
  "/etcdserverpb.Auth/UserGet": { kind: "unary"; request: AuthUserGetRequest; response: AuthUserGetResponse };
  "/etcdserverpb.Auth/UserList": { kind: "unary"; request: AuthUserListRequest; response: AuthUserListResponse };
  "/etcdserverpb.Auth/UserDelete": { kind: "unary"; request: AuthUserDeleteRequest; response: AuthUserDeleteResponse };
  "/etcdserverpb.Auth/UserChangePassword": { kind: "unary"; request: AuthUserChangePasswordRequest; response: AuthUserChangePasswordResponse };
  "/etcdserverpb.Auth/UserGrantRole": { kind: "unary"; request: AuthUserGrantRoleRequest; response: AuthUserGrantRoleResponse };
  "/etcdserverpb.Auth/UserRevokeRole": { kind: "unary"; request: AuthUserRevokeRoleRequest; response: AuthUserRevokeRoleResponse };
  "/etcdserverpb.Auth/RoleAdd": { kind: "unary"; request: AuthRoleAddRequest; response: AuthRoleAddResponse };
  "/etcdserverpb.Auth/RoleGet": { kind: "unary"; request: AuthRoleGetRequest; response: AuthRoleGetResponse };
  "/etcdserverpb.Auth/RoleList": { kind: "unary"; request: AuthRoleListRequest; response: AuthRoleListResponse };
  "/etcdserverpb.Auth/RoleDelete": { kind: "unary"; request: AuthRoleDeleteRequest; response: AuthRoleDeleteResponse };
  "/etcdserverpb.Auth/RoleGrantPermission": { kind: "unary"; request: AuthRoleGrantPermissionRequest; response: AuthRoleGrantPermissionResponse };
  "/etcdserverpb.Auth/RoleRevokePermission": { kind: "unary"; request: AuthRoleRevokePermissionRequest; response: AuthRoleRevokePermissionResponse };
  "/grpc.health.v1.Health/Check": { kind: "unary"; request: HealthCheckRequest; response: HealthCheckResponse };
  "/grpc.health.v1.Health/Watch": { kind: "server_stream"; request: HealthCheckRequest; response: HealthCheckResponse };
  "/grpc.health.v1.Health/List": { kind: "unary"; request: HealthListRequest; response: HealthListResponse };
  "/v3lockpb.Lock/Lock": { kind: "unary"; request: LockRequest; response: LockResponse };
  "/v3lockpb.Lock/Unlock": { kind: "unary"; request: UnlockRequest; response: UnlockResponse };
  "/v3electionpb.Election/Campaign": { kind: "unary"; request: CampaignRequest; response: CampaignResponse };
  "/v3electionpb.Election/Proclaim": { kind: "unary"; request: ProclaimRequest; response: ProclaimResponse };
  "/v3electionpb.Election/Leader": { kind: "unary"; request: LeaderRequest; response: LeaderResponse };
  "/v3electionpb.Election/Observe": { kind: "server_stream"; request: LeaderRequest; response: LeaderResponse };
  "/v3electionpb.Election/Resign": { kind: "unary"; request: ResignRequest; response: ResignResponse };
  "/quoratepb.Membership/Status": { kind: "unary"; request: ClusterStatusRequest; response: ClusterStatusResponse };
  "/quoratepb.Membership/Plan": { kind: "unary"; request: PlanRequest; response: Plan };
  "/quoratepb.Membership/Apply": { kind: "unary"; request: ApplyRequest; response: Operation };
  "/quoratepb.Membership/Watch": { kind: "server_stream"; request: OperationRequest; response: Operation };
  "/quoratepb.Membership/Cancel": { kind: "unary"; request: OperationRequest; response: Operation };
  "/quoratepb.Membership/History": { kind: "unary"; request: HistoryRequest; response: HistoryResponse };
  "/quoratepb.Membership/CheckPeer": { kind: "unary"; request: CheckPeerRequest; response: CheckPeerResponse };
  "/quoratepb.Membership/GetSettings": { kind: "unary"; request: GetSettingsRequest; response: SettingsResponse };
  "/quoratepb.Membership/SetSettings": { kind: "unary"; request: SetSettingsRequest; response: SettingsResponse };
  "/quoratepb.Traffic/Sample": { kind: "unary"; request: TrafficRequest; response: TrafficResponse };
  "/quoratepb.Authors/Find": { kind: "unary"; request: AuthorsRequest; response: AuthorsResponse };
  "/quoratepb.Trust/Clients": { kind: "unary"; request: ClientTrustRequest; response: ClientTrustResponse };
}

export interface MethodCodecs<Path extends keyof MethodTypes> {
  readonly kind: MethodTypes[Path]["kind"];
  readonly decode: (bytes: Uint8Array) => MethodTypes[Path]["request"];
  readonly encode: (response: Partial<MethodTypes[Path]["response"]>) => Uint8Array;
}

export const methodCodecs: { readonly [Path in keyof MethodTypes]: MethodCodecs<Path> } = {
  "/etcdserverpb.KV/Range": { kind: "unary", decode: decodeRangeRequest, encode: encodeRangeResponse },
  "/etcdserverpb.KV/RangeStream": { kind: "server_stream", decode: decodeRangeRequest, encode: encodeRangeStreamResponse },
  "/etcdserverpb.KV/Put": { kind: "unary", decode: decodePutRequest, encode: encodePutResponse },
  "/etcdserverpb.KV/DeleteRange": { kind: "unary", decode: decodeDeleteRangeRequest, encode: encodeDeleteRangeResponse },
  "/etcdserverpb.KV/Txn": { kind: "unary", decode: decodeTxnRequest, encode: encodeTxnResponse },
  "/etcdserverpb.KV/Compact": { kind: "unary", decode: decodeCompactionRequest, encode: encodeCompactionResponse },
  "/etcdserverpb.Watch/Watch": { kind: "bidi_stream", decode: decodeWatchRequest, encode: encodeWatchResponse },
  "/etcdserverpb.Lease/LeaseGrant": { kind: "unary", decode: decodeLeaseGrantRequest, encode: encodeLeaseGrantResponse },
  "/etcdserverpb.Lease/LeaseRevoke": { kind: "unary", decode: decodeLeaseRevokeRequest, encode: encodeLeaseRevokeResponse },
  "/etcdserverpb.Lease/LeaseKeepAlive": { kind: "bidi_stream", decode: decodeLeaseKeepAliveRequest, encode: encodeLeaseKeepAliveResponse },
  "/etcdserverpb.Lease/LeaseTimeToLive": { kind: "unary", decode: decodeLeaseTimeToLiveRequest, encode: encodeLeaseTimeToLiveResponse },
  "/etcdserverpb.Lease/LeaseLeases": { kind: "unary", decode: decodeLeaseLeasesRequest, encode: encodeLeaseLeasesResponse },
  "/etcdserverpb.Cluster/MemberAdd": { kind: "unary", decode: decodeMemberAddRequest, encode: encodeMemberAddResponse },
  "/etcdserverpb.Cluster/MemberRemove": { kind: "unary", decode: decodeMemberRemoveRequest, encode: encodeMemberRemoveResponse },
  "/etcdserverpb.Cluster/MemberUpdate": { kind: "unary", decode: decodeMemberUpdateRequest, encode: encodeMemberUpdateResponse },
  "/etcdserverpb.Cluster/MemberList": { kind: "unary", decode: decodeMemberListRequest, encode: encodeMemberListResponse },
  "/etcdserverpb.Cluster/MemberPromote": { kind: "unary", decode: decodeMemberPromoteRequest, encode: encodeMemberPromoteResponse },
  "/etcdserverpb.Maintenance/Alarm": { kind: "unary", decode: decodeAlarmRequest, encode: encodeAlarmResponse },
  "/etcdserverpb.Maintenance/Status": { kind: "unary", decode: decodeStatusRequest, encode: encodeStatusResponse },
  "/etcdserverpb.Maintenance/Defragment": { kind: "unary", decode: decodeDefragmentRequest, encode: encodeDefragmentResponse },
  "/etcdserverpb.Maintenance/Hash": { kind: "unary", decode: decodeHashRequest, encode: encodeHashResponse },
  "/etcdserverpb.Maintenance/HashKV": { kind: "unary", decode: decodeHashKVRequest, encode: encodeHashKVResponse },
  "/etcdserverpb.Maintenance/Snapshot": { kind: "server_stream", decode: decodeSnapshotRequest, encode: encodeSnapshotResponse },
  "/etcdserverpb.Maintenance/MoveLeader": { kind: "unary", decode: decodeMoveLeaderRequest, encode: encodeMoveLeaderResponse },
  "/etcdserverpb.Maintenance/Downgrade": { kind: "unary", decode: decodeDowngradeRequest, encode: encodeDowngradeResponse },
  "/etcdserverpb.Auth/AuthEnable": { kind: "unary", decode: decodeAuthEnableRequest, encode: encodeAuthEnableResponse },
  "/etcdserverpb.Auth/AuthDisable": { kind: "unary", decode: decodeAuthDisableRequest, encode: encodeAuthDisableResponse },
  "/etcdserverpb.Auth/AuthStatus": { kind: "unary", decode: decodeAuthStatusRequest, encode: encodeAuthStatusResponse },
  "/etcdserverpb.Auth/Authenticate": { kind: "unary", decode: decodeAuthenticateRequest, encode: encodeAuthenticateResponse },
  "/etcdserverpb.Auth/UserAdd": { kind: "unary", decode: decodeAuthUserAddRequest, encode: encodeAuthUserAddResponse },
  "/etcdserverpb.Auth/UserGet": { kind: "unary", decode: decodeAuthUserGetRequest, encode: encodeAuthUserGetResponse },
  "/etcdserverpb.Auth/UserList": { kind: "unary", decode: decodeAuthUserListRequest, encode: encodeAuthUserListResponse },
  "/etcdserverpb.Auth/UserDelete": { kind: "unary", decode: decodeAuthUserDeleteRequest, encode: encodeAuthUserDeleteResponse },
  "/etcdserverpb.Auth/UserChangePassword": { kind: "unary", decode: decodeAuthUserChangePasswordRequest, encode: encodeAuthUserChangePasswordResponse },
  "/etcdserverpb.Auth/UserGrantRole": { kind: "unary", decode: decodeAuthUserGrantRoleRequest, encode: encodeAuthUserGrantRoleResponse },
  "/etcdserverpb.Auth/UserRevokeRole": { kind: "unary", decode: decodeAuthUserRevokeRoleRequest, encode: encodeAuthUserRevokeRoleResponse },
  "/etcdserverpb.Auth/RoleAdd": { kind: "unary", decode: decodeAuthRoleAddRequest, encode: encodeAuthRoleAddResponse },
  "/etcdserverpb.Auth/RoleGet": { kind: "unary", decode: decodeAuthRoleGetRequest, encode: encodeAuthRoleGetResponse },
  "/etcdserverpb.Auth/RoleList": { kind: "unary", decode: decodeAuthRoleListRequest, encode: encodeAuthRoleListResponse },
  "/etcdserverpb.Auth/RoleDelete": { kind: "unary", decode: decodeAuthRoleDeleteRequest, encode: encodeAuthRoleDeleteResponse },
  "/etcdserverpb.Auth/RoleGrantPermission": { kind: "unary", decode: decodeAuthRoleGrantPermissionRequest, encode: encodeAuthRoleGrantPermissionResponse },
  "/etcdserverpb.Auth/RoleRevokePermission": { kind: "unary", decode: decodeAuthRoleRevokePermissionRequest, encode: encodeAuthRoleRevokePermissionResponse },
  "/grpc.health.v1.Health/Check": { kind: "unary", decode: decodeHealthCheckRequest, encode: encodeHealthCheckResponse },
  "/grpc.health.v1.Health/Watch": { kind: "server_stream", decode: decodeHealthCheckRequest, encode: encodeHealthCheckResponse },
  "/grpc.health.v1.Health/List": { kind: "unary", decode: decodeHealthListRequest, encode: encodeHealthListResponse },
  "/v3lockpb.Lock/Lock": { kind: "unary", decode: decodeLockRequest, encode: encodeLockResponse },
  "/v3lockpb.Lock/Unlock": { kind: "unary", decode: decodeUnlockRequest, encode: encodeUnlockResponse },
  "/v3electionpb.Election/Campaign": { kind: "unary", decode: decodeCampaignRequest, encode: encodeCampaignResponse },
  "/v3electionpb.Election/Proclaim": { kind: "unary", decode: decodeProclaimRequest, encode: encodeProclaimResponse },
  "/v3electionpb.Election/Leader": { kind: "unary", decode: decodeLeaderRequest, encode: encodeLeaderResponse },
  "/v3electionpb.Election/Observe": { kind: "server_stream", decode: decodeLeaderRequest, encode: encodeLeaderResponse },
  "/v3electionpb.Election/Resign": { kind: "unary", decode: decodeResignRequest, encode: encodeResignResponse },
  "/quoratepb.Membership/Status": { kind: "unary", decode: decodeClusterStatusRequest, encode: encodeClusterStatusResponse },
  "/quoratepb.Membership/Plan": { kind: "unary", decode: decodePlanRequest, encode: encodePlan },
  "/quoratepb.Membership/Apply": { kind: "unary", decode: decodeApplyRequest, encode: encodeOperation },
  "/quoratepb.Membership/Watch": { kind: "server_stream", decode: decodeOperationRequest, encode: encodeOperation },
  "/quoratepb.Membership/Cancel": { kind: "unary", decode: decodeOperationRequest, encode: encodeOperation },
  "/quoratepb.Membership/History": { kind: "unary", decode: decodeHistoryRequest, encode: encodeHistoryResponse },
  "/quoratepb.Membership/CheckPeer": { kind: "unary", decode: decodeCheckPeerRequest, encode: encodeCheckPeerResponse },
  "/quoratepb.Membership/GetSettings": { kind: "unary", decode: decodeGetSettingsRequest, encode: encodeSettingsResponse },
  "/quoratepb.Membership/SetSettings": { kind: "unary", decode: decodeSetSettingsRequest, encode: encodeSettingsResponse },
  "/quoratepb.Traffic/Sample": { kind: "unary", decode: decodeTrafficRequest, encode: encodeTrafficResponse },
  "/quoratepb.Authors/Find": { kind: "unary", decode: decodeAuthorsRequest, encode: encodeAuthorsResponse },
  "/quoratepb.Trust/Clients": { kind: "unary", decode: decodeClientTrustRequest, encode: encodeClientTrustResponse },
};
