import { Status } from "@quorate/api";
import { methods } from "@quorate/calls";
import type { HttpCall } from "../http/http-call.ts";
import { jsonFailure } from "./json-errors.ts";

/** Before 4.0.6, Patroni retries each error at the same member, and fails over only after a broken connection. */
const oldPatroni = /^Patroni\/(?:[0-3]\.|4\.0\.[0-5]\b)/;

/**
 * Refuses a request to the JSON gateway of a machine that serves no clients, so that the client uses another member.
 *
 * @param path the result of `gatewayPath`.
 */
export function refuseAsNotReady(call: HttpCall, path: string, reason: string): void {
  if (oldPatroni.test(call.header("user-agent") ?? "")) return call.abandon();
  const isStream = [...methods.values()].some(({ kind, http }) => kind !== "unary" && http.includes(path));
  const { status, headers, body } = jsonFailure(Status.unavailable, `not ready: ${reason}`, isStream);
  call.answer(status, body, headers);
}
