import type { Member } from "@quorate/member";
import type { ApplyResult } from "@quorate/state";
import { anonymous, patientCaller } from "@quorate/member";

/** Proposes a request. Rejects when its outcome is unknown. */
export function proposeAndWait(member: Member, kind: number, body: Uint8Array): Promise<ApplyResult> {
  return new Promise((resolve, reject) =>
    member.propose(kind, body, { settle: resolve, fail: reject, caller: patientCaller }, anonymous),
  );
}
