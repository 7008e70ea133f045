/** Reads keys without a quorum, from the own copy of the member with the newest data. */
import { decodeRangeResponse, encodeRangeRequest, KVMethods, Status } from "@quorate/api";
import { timedOut } from "@quorate/base";
import { type Caller, codeOfMessage, type Outcome } from "@quorate/client";
import { keepsTls, type Observation } from "@quorate/doctor";
import type { ReadRange } from "./keys.ts";
import { Refusal } from "./rows.ts";

const loginCodes = new Set(["userEmpty", "invalidAuthToken", "authOldRevision"]);

export function readFromSurvivor(caller: Caller, { members, given }: Observation): ReadRange {
  const endpoints = given.map(({ endpoint }) => endpoint);
  const survivors = members
    .flatMap(({ label, view }) =>
      view !== undefined && keepsTls(view.endpoint, endpoints)
        ? { label, endpoint: view.endpoint, revision: view.status?.header?.revision ?? 0 }
        : [],
    )
    .sort((a, b) => b.revision - a.revision);
  return async (request) => {
    const message = encodeRangeRequest({ ...request, serializable: true });
    const options = { metadata: caller.metadataWith([]), timeoutMs: caller.timeoutMs, signal: caller.closing };
    let problem = "No member has answered, so no keys can be read.";
    for (const { label, endpoint } of survivors) {
      // A member that has restarted without a quorum accepts no ordinary connection.
      const transport = caller.keptForStatus(endpoint);
      const outcome = await new Promise<Outcome>((resolve) =>
        transport.unary(KVMethods.range, message, options, resolve),
      );
      if (outcome.ok) {
        const response = decodeRangeResponse(outcome.message);
        return { ...response, survivor: { label, revision: response.header?.revision ?? 0 } };
      }
      if (loginCodes.has(codeOfMessage(outcome.message) ?? ""))
        problem = `${label} shows its keys only to a user, and a login needs a quorum.`;
      else if (outcome.status === Status.deadlineExceeded)
        problem = `${label} ${timedOut(caller.timeoutMs, true).why}.`;
      else if (outcome.status !== Status.unavailable) throw new Refusal(`${label}: ${outcome.message}`);
    }
    throw new Refusal(problem);
  };
}
