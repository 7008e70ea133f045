import { type Member, patientCaller } from "@quorate/member";
import { type ApplyResult, anonymous } from "@quorate/state";

/** Proposes a request. Rejects when its outcome is unknown. */
export function proposeAndWait(member: Member, kind: number, body: Uint8Array): Promise<ApplyResult> {
  return new Promise((resolve, reject) =>
    member.propose(kind, body, { settle: resolve, fail: reject, caller: patientCaller }, anonymous),
  );
}
