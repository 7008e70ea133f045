/** Tells the page why a request has failed, so that it blames the members only if they are the cause. */
import { KvError } from "@quorate/api";
import { callFailureOf, errorText } from "@quorate/base";
import { ClientError, isOutcomeUnknown, isTemporary, Status } from "@quorate/client";
import { isDenial } from "@quorate/doctor";
import { KeysError, StoppedError } from "@quorate/keys";
import {
  deniedStatus,
  newerWritesStatus,
  refusedUserText,
  unavailableStatus,
  unknownOutcomeStatus,
} from "./messages.ts";
import { NewerWritesRefusal, Refusal } from "./rows.ts";

export function explainedFailure(error: unknown): string {
  // The usual text blames a wrong password, also for a user that was deleted while the console ran.
  if (error instanceof KvError && (error.code === "authFailed" || error.code === "userNotFound"))
    return refusedUserText;
  if (error instanceof KeysError) return [error.message, error.advice].join("\n");
  const explanation = error instanceof KvError || error instanceof ClientError ? error.explanation : undefined;
  return [errorText(error), explanation].filter((line) => line !== undefined).join("\n");
}

function isUnavailable(error: unknown): boolean {
  // A member that rejects a certificate is running.
  if (callFailureOf(explainedFailure(error)).fault === "tls") return false;
  return isTemporary(error) || (error instanceof ClientError && error.status === Status.deadlineExceeded);
}

export function statusOf(error: unknown, isChange: boolean): number {
  if (error instanceof Refusal) return error instanceof NewerWritesRefusal ? newerWritesStatus : 400;
  const isUnknown = error instanceof StoppedError ? error.mayHaveWrittenMore : isOutcomeUnknown(error);
  if (isChange && isUnknown) return unknownOutcomeStatus;
  if (isDenial(error) || (error instanceof KvError && error.code === "invalidAuthToken")) return deniedStatus;
  return isUnavailable(error) ? unavailableStatus : 502;
}
