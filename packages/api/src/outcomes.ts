/** Which errors of etcd's table can follow a write that was applied, or that may still be. */
import { Status } from "@quorate/base";
import { type Explained, KvError, type KvErrorCode } from "./errors.ts";

/**
 * Servers find the errors of etcd's table with these statuses before they change anything. `resourceExhausted` is not
 * one of them: the writes that reach the quota are applied and then answered with "database space exceeded", and a
 * response that is too large does not undo its transaction.
 */
const checkedFirst: ReadonlySet<number> = new Set([
  Status.invalidArgument,
  Status.notFound,
  Status.permissionDenied,
  Status.failedPrecondition,
  Status.outOfRange,
  Status.unauthenticated,
]);

/** These errors have other statuses, but servers send them only for requests that they have not proposed. */
const neverProposed: ReadonlySet<KvErrorCode> = new Set([
  "noLeader",
  "raftProposalDropped",
  "tooManyRequests",
  "unhealthy",
  "notEnoughStarted",
  "noPasswordUser",
  "passwordTooLong",
]);

/** Tells whether a write that has failed with this error may be applied nevertheless. */
export const mayBeApplied = ({ status, code, outcome }: KvError): boolean =>
  outcome !== "not-applied" && !checkedFirst.has(status) && !neverProposed.has(code);

/** Returns the error for a write that was never proposed, although its code does not tell that. */
export const unproposed = (code: KvErrorCode, explained?: Explained): KvError =>
  Object.assign(new KvError(code, explained), { outcome: "not-applied" });
