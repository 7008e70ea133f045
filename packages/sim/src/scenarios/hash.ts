import type { Member } from "@quorate/member";

/** Returns revision, compact revision and HashKV of a member's store. */
export function hashOf({ stateMachine }: Member): string {
  const job = stateMachine.store.hashByRev(0);
  if ("kind" in job) return job.kind;
  const result = job.step(Number.POSITIVE_INFINITY);
  return `${result?.revision} ${result?.compactRevision} ${result?.hash}`;
}
