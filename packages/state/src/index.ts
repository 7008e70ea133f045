export * from "./alarms.ts";
export * from "./announcement.ts";
export * from "./downgrade.ts";
export * from "./joint-change.ts";
export * from "./kv.ts";
export * from "./kv-checks.ts";
export * from "./leases.ts";
export type { LongChange } from "./long-change.ts";
export * from "./lineage.ts";
export * from "./state-machine.ts";
export * from "./member-record.ts";
export * from "./membership.ts";
export * from "./apply-result.ts";
export * from "./extension-state.ts";
export { toRangeQuery } from "./range-reader.ts";
export * from "./ports.ts";
export * from "./applied-state.ts";
export * from "./request.ts";
export { eachRow } from "./table-rows.ts";
export { decodeTxn, encodeTxn, txnBytesAtOnce } from "./large-txn.ts";
export { readsTooMuch } from "./txn-work.ts";
export * from "./v2-store.ts";
export * from "./version.ts";
export * from "./auth/auth.ts";
export { checkAuthRequest, isAuthChange, nameBytesMax } from "./auth/changes.ts";
export {
  namedRequest,
  namesResponse,
  permissionGrantRequest,
  permissionRevokeRequest,
  userRoleRequest,
} from "./auth/messages.ts";
export { PermittedKeys } from "./auth/permitted-keys.ts";
export { type PermissionRecord, type RoleRecord, roleRecords, type UserRecord, userRecords } from "./auth/records.ts";
export { indexOfToken } from "./auth/simple-tokens.ts";
export { mayBeClientWrite } from "./client-writes.ts";
