import { STATUS_CODES } from "node:http";
import { decodeStatusDetails, Status } from "@quorate/api";
import type { FailDetails } from "@quorate/base";
import type { HeaderValues } from "../http/http-stream.ts";

/** The HTTP status for each gRPC status. */
const httpStatuses = [200, 499, 500, 400, 504, 404, 409, 403, 429, 400, 409, 400, 501, 500, 503, 500, 401];

export const jsonType: HeaderValues = { "Content-Type": "application/json" };

export interface JsonFailure {
  readonly status: number;
  readonly headers: HeaderValues;
  readonly body: string;
}

const asHeader = (text: string): string => text.replace(/[^\x20-\x7e]/g, " ").slice(0, 4000);

/** Returns the response for an error. It has the fields of etcd 3.6, and those that clients of earlier versions wait for. */
export function jsonFailure(code: number, message: string, isStream: boolean, details?: FailDetails): JsonFailure {
  const status = httpStatuses[code] ?? 500;
  const explanation = details?.statusDetails && decodeStatusDetails(details.statusDetails).explanation;
  const headers = {
    ...jsonType,
    ...(code === Status.unauthenticated && { "WWW-Authenticate": asHeader(message) }),
    ...(explanation !== undefined && { "X-Quorate-Explanation": asHeader(explanation) }),
  };
  if (!isStream) return { status, headers, body: JSON.stringify({ error: message, code, message }) };
  const error = { grpc_code: code, http_code: status, code, message, http_status: STATUS_CODES[status] ?? "" };
  return { status, headers, body: `${JSON.stringify({ error })}\n` };
}
