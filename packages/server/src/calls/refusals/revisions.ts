/** Explains revisions that were compacted or do not exist yet. */
import {
  decodeCompactionRequest,
  decodeHashKVRequest,
  decodeRangeRequest,
  type Explained,
  keyArguments,
  KVMethods,
  MaintenanceMethods,
} from "@quorate/api";
import type { Member } from "@quorate/member";
import { adviceHere } from "./members.ts";

/** A refused request. `message` is empty for a stream. */
export interface RefusedRequest {
  readonly path: string;
  readonly message: Uint8Array;
}

/** Returns the revision of a request, if it has only one, and the next step. */
function nextStep(member: Member, { path, message }: RefusedRequest, isCompacted: boolean): [number, string] {
  const { revision: newest, compactRevision } = member.stateMachine.store;
  if (path === KVMethods.compact) {
    const { revision } = decodeCompactionRequest(message);
    if (isCompacted || compactRevision >= newest) return [revision, "Nothing is left to compact up to there."];
    return [revision, `To remove all old revisions, run ${adviceHere(member, "compaction", String(newest))}.`];
  }
  if (path === MaintenanceMethods.hashKV) {
    const command = adviceHere(member, "endpoint", "hashkv", `--rev=${compactRevision < newest ? newest : 0}`);
    return [decodeHashKVRequest(message).revision, `Hash the newest revision with ${command}.`];
  }
  const flag = `--rev=${isCompacted ? compactRevision : newest}`;
  const request = path === KVMethods.range ? decodeRangeRequest(message) : undefined;
  const keys = request && keyArguments(request.key, request.rangeEnd);
  const how = keys === undefined ? `\`${flag}\`` : adviceHere(member, "get", ...keys, flag);
  return [request?.revision ?? 0, `Read the ${isCompacted ? "oldest" : "newest"} one with ${how}.`];
}

/** Explains `compacted` or `futureRev`. */
export function explainRevision(member: Member, request: RefusedRequest, isCompacted: boolean): Explained {
  const { revision: newest, compactRevision } = member.stateMachine.store;
  const [asked, next] = nextStep(member, request, isCompacted);
  const subject = asked > 0 ? `Revision ${asked}` : "The revision";
  const what = isCompacted ? "was compacted" : "does not exist yet";
  return {
    explanation: `${subject} ${what}: this member has the revisions ${Math.max(1, compactRevision)} to ${newest}. ${next}`,
    details: {
      ...(asked > 0 ? { requestedRevision: String(asked) } : {}),
      compactRevision: String(Math.max(0, compactRevision)),
      revision: String(newest),
    },
  };
}
