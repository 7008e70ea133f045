/** Reads the health of all members from whichever endpoint knows it best. */
import {
  type ClusterStatusResponse,
  decodeClusterStatusResponse,
  encodeClusterStatusRequest,
  MembershipMethods,
  Status,
} from "@quorate/api";
import { isFailedHandshake, timedOut } from "@quorate/base";
import { bestStatus } from "./best-status.ts";
import type { Caller } from "./caller.ts";
import type { CallerRequest } from "./calling/options.ts";
import type { Endpoint } from "./endpoint.ts";
import { ClientError, deadlineError, failureOf, isTemporary, noEndpointsError, toCallError } from "./errors.ts";
import { statusFromEtcd, withLagFromEtcd } from "./etcd-status.ts";
import { throwIfAborted } from "./signals.ts";
import { StatusCalls } from "./status-calls.ts";

/** After an answer without a quorum, the other endpoints have as long again to show one, and at least this time. */
const graceMs = 500;
/** Pause before all endpoints are asked again. A member that has just started opens its port a little later. */
const retryMs = 200;

async function askEndpoint(calls: StatusCalls, endpoint: Endpoint): Promise<ClusterStatusResponse> {
  const outcome = await calls.send(endpoint, MembershipMethods.status, encodeClusterStatusRequest({}));
  if (outcome.ok) return withLagFromEtcd(calls, endpoint, decodeClusterStatusResponse(outcome.message));
  if (outcome.status === Status.unimplemented) return statusFromEtcd(calls, endpoint);
  throw toCallError(outcome, endpoint.text);
}

/** Asks all endpoints at once, so that a dead one costs no time. Returns the errors if none answers. */
async function askAll(caller: Caller, calls: StatusCalls): Promise<ClusterStatusResponse | unknown[]> {
  const errors: unknown[] = [];
  const answers: (ClusterStatusResponse | undefined)[] = [];
  await new Promise<unknown>((resolve) => {
    const asked = calls.endpoints.map(async (endpoint, at) => {
      try {
        let answer = (answers[at] = await askEndpoint(calls, endpoint));
        // The member keeps asking the others meanwhile.
        while (answer.quorumDoubt !== "" && Number.isFinite(calls.leftMs) && calls.leftMs > retryMs) {
          await calls.pause(retryMs);
          answer = answers[at] = await askEndpoint(calls, endpoint);
        }
        if (answer.hasQuorum) resolve(undefined);
        else caller.pause(Math.max(graceMs, calls.elapsedMs), calls.signal).then(resolve, resolve);
      } catch (error) {
        errors.push(error);
      }
    });
    Promise.all(asked).then(resolve, resolve);
  });
  return bestStatus(answers) ?? errors;
}

/**
 * See `Client.clusterStatus`. The call has connections of its own, because a member that is not ready accepts no
 * ordinary ones.
 */
export async function readClusterStatus(caller: Caller, request: CallerRequest = {}): Promise<ClusterStatusResponse> {
  const timeoutMs = request.timeoutMs ?? caller.timeoutMs;
  const deadlineMs = caller.nowMs() + timeoutMs;
  for (;;) {
    caller.throwIfClosed();
    throwIfAborted(request.signal);
    const calls = new StatusCalls(caller, request, deadlineMs);
    const result = await askAll(caller, calls).finally(() => calls.close());
    if (!Array.isArray(result)) return result;
    throwIfAborted(request.signal);
    const [first = noEndpointsError()] = result;
    const lasting = result.filter((error) => !isTemporary(error));
    if (lasting.length === result.length || timeoutMs === Number.POSITIVE_INFINITY) throw first;
    if (caller.nowMs() + retryMs >= deadlineMs)
      throw lasting.length > 0 ? lasting[0] : noAnswer(caller, result, timeoutMs);
    await caller.pause(retryMs, request.signal);
  }
}

const isLate = ({ status }: ClientError): boolean => status === Status.deadlineExceeded;

function summaryOf(failures: readonly ClientError[]): string {
  if (failures.some(isLate)) return "The status is unknown. Ask again, with a longer timeout or at another endpoint.";
  return failures.some(({ message }) => isFailedHandshake(message))
    ? "An endpoint listens, but the handshake fails. Check its URL, and the certificates of this client."
    : "No endpoint answers. Start a member, or give the client URL of one that runs.";
}

function noAnswer(caller: Caller, errors: readonly unknown[], timeoutMs: number): ClientError {
  const failures = errors.filter((error) => error instanceof ClientError);
  const causes = failures.map(
    (one) => `\n  ${one.endpoint}: ${isLate(one) ? timedOut(timeoutMs, false).why : one.message}`,
  );
  const explanation = summaryOf(failures) + causes.join("");
  const unsent = failures.find((error) => failureOf(error)?.unsent);
  return deadlineError(failures[0]?.endpoint, {
    explanation,
    ...(unsent && caller.nameError(unsent.endpoint, unsent)),
  });
}
