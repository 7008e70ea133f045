/**
 * The reasons of refusals: stable names for scripts, sent in `google.rpc.ErrorInfo`. Never rename one.
 *
 * Each error code is a reason in upper snake case: `noSpace` is `NO_SPACE`. Where one code has causes with different
 * remedies, these have reasons of their own.
 */

/** The reasons that are not the name of a code. */
export const specificReasons = [
  // Requests.
  "NO_QUORUM",
  "DISK_STALLED",
  "OUTCOME_UNKNOWN",
  "INDEX_FULL",
  "TOO_MANY_LEASES",
  // Changes of members.
  "ADDITION_TAKES_QUORUM",
  "CHANGE_IMPOSSIBLE",
  "LAST_VOTER",
  "LEARNER_NOT_RUNNING",
  "MEMBERS_CHANGED",
  "MEMBERS_JUST_CONNECTED",
  "PENDING_VOTERS_UNSUPPORTED",
  "TOO_MANY_CHANGES",
  "TOO_MANY_REMOVED_MEMBERS",
  "UPDATE_TAKES_QUORUM",
  // Operations.
  "DEMOTION_UNSUPPORTED",
  "LOWERS_TOLERANCE",
  "NAME_TAKEN",
  "OPERATION_ID_REUSED",
  "OPERATIONS_UNSUPPORTED",
  "PEER_URL_UNREACHABLE",
  "PLAN_TAKES_QUORUM",
  "TOO_LATE_TO_CANCEL",
] as const;

/** `noSpace` as `NO_SPACE`. */
export type UpperSnake<Name extends string> = Name extends `${infer First}${infer Rest}`
  ? `${First extends Lowercase<First> ? "" : "_"}${Uppercase<First>}${UpperSnake<Rest>}`
  : "";

/** Converts `noSpace` to `NO_SPACE`. */
export function toUpperSnake<Name extends string>(name: Name): UpperSnake<Name> {
  return name.replace(/[A-Z]/g, "_$&").toUpperCase() as UpperSnake<Name>;
}
