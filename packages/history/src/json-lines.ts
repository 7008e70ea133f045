/**
 * A history lists the requests of all clients of one cluster, of Quorate or etcd, with their responses. Clients in any
 * language can record it. `npm run check-history FILE` checks it for linearizability.
 *
 * ## The file
 *
 * The file has one JSON object per line, in UTF-8. Each line is one operation. Lines can have any order, and empty
 * lines are skipped.
 *
 * ```json
 * {"client":3,"invoke":1200,"return":1950,"request":{"kind":"put","key":"a","value":"1"},"result":{"status":"ok","revision":7,"response":{"kind":"put"}}}
 * ```
 *
 * - `client`: Name or number of the client, for the reader only.
 * - `invoke`, `return`: The time just before the request was sent, and just after the response arrived. All clients use
 *   one clock, in integers of any unit. Use numbers up to 2^53 − 1, or strings of digits (nanoseconds since 1970 need
 *   strings). If one operation returns at the time when another starts, they count as concurrent. `return` may be
 *   absent if the result is unknown.
 * - `request`: The request, see below.
 * - `result`: The result, see below.
 *
 * Other fields of a line are ignored. Unknown fields inside `request` and `result` are refused, because a misspelt
 * field would not be checked.
 *
 * Keys and values are text, or bytes with one character each. Do not mix the two. Leases are integers or strings of
 * digits.
 *
 * Record all writers. In etcd, each write creates exactly one revision, and the checkers rely on this. A response with
 * a revision that no recorded write can have created is a violation.
 *
 * If the store was not empty at the start, describe its content in the first line:
 *
 * ```json
 * {"start":{"revision":41,"compactRevision":12,"kvs":[{"key":"a","value":"0","createRevision":5,"modRevision":40,"version":3,"lease":"0"}]}}
 * ```
 *
 * ## Requests and results
 *
 * `operation.ts` describes the fields of each `kind`: `put`, `range`, `delete`, `txn`, `compact` and `revoke`. Optional
 * fields of a response are checked if they are present. `modRevision` helps most, because it identifies writes with an
 * unknown result. The format has no sort orders and no revision filters.
 *
 * - `status`: when. Fields: more fields.
 * - `ok`: The client got a response. Fields: `revision` of the header, `response`.
 * - `failed`: The operation definitely failed: it has changed nothing, and never will. Fields: `error`, optional.
 * - `unknown`: Timeout, lost connection, `request timed out`, `leader changed`, or a put with `database space
 *   exceeded`. The operation may take effect at any time after its start, or never. Fields: `error`, optional.
 *
 * When in doubt, use `unknown`. If a `failed` operation took effect, this counts as a violation. The errors `compacted`
 * and `future` of a range or a compaction are checked: they must have been true at some moment. For transactions they
 * are not checked.
 *
 * ## What is checked
 *
 * There must be one order of all operations that explains all responses. Each operation takes effect at one moment
 * between its start and its end, on the state that the operations before it left. etcd promises less in two cases:
 *
 * - A serializable read, or a transaction of such reads, may show an older state. It must be the complete state of the
 *   revision in its header, and contain nothing that began after the read returned.
 * - An operation with an unknown result has no end, and may be left out.
 *
 * Two independent checkers must agree. One replays the writes in the order of their revisions (`history/revision-
 * order.ts`). The other searches for an order that fits the clock (`history/judge-by-search.ts`).
 *
 * The command prints the operations that contradict each other, and then the verdict: `linearizable` (exit code 0),
 * `not linearizable` (1) or `unknown` (1). A malformed line gives exit code 2.
 *
 * `unknown` counts as a failure. It means that too many unknown writes with the same effect happened at once, or that
 * the checkers disagree, which is a bug.
 *
 * In TypeScript, use `checkHistory`, `HistoryRecorder`, `parseHistory` and `formatHistory` from `@quorate/history`.
 */
import { FieldError, JsonFields, HistoryFormatError } from "./json-fields.ts";
import { readRequest, readResponse } from "./json-requests.ts";
import type {
  ClientHistory,
  HistoryRequest,
  HistoryStart,
  HistoryOperation,
  OperationResult,
  StoredKeyValue,
} from "./operation.ts";

/** A history with the line number of each operation, from 1. */
export interface RecordedHistory {
  readonly history: ClientHistory;
  readonly lines: readonly number[];
}

/** An operation with exact times, which may be too large for a number, such as nanoseconds since 1970. */
interface Timed {
  readonly operation: HistoryOperation;
  readonly invoke: bigint;
  readonly return: bigint;
}

function readTime(fields: JsonFields, name: string): bigint {
  const value = fields.take(name);
  if (typeof value === "string" && /^\d{1,19}$/.test(value)) return BigInt(value);
  if (typeof value === "number" && Number.isSafeInteger(value)) return BigInt(value);
  const advice = "an integer up to 2^53 - 1, or a string of decimal digits";
  throw new FieldError(`${name} is not ${advice}: ${JSON.stringify(value)}`);
}

function readResult(value: unknown, request: HistoryRequest): OperationResult {
  const fields = new JsonFields(value, "result");
  const status = fields.oneOf("status", ["ok", "failed", "unknown"]);
  let result: OperationResult;
  if (status === "ok") {
    if (request.kind === "revoke") throw new FieldError("result.status of a revoke must be unknown");
    const revision = fields.integer("revision", 1);
    result = { status, revision, response: readResponse(fields.take("response"), "result.response", request.kind) };
  } else {
    result = fields.has("error") ? { status, error: fields.text("error") } : { status };
  }
  fields.end();
  return result;
}

function readOperation(fields: JsonFields): Timed {
  const client = fields.take("client");
  if (typeof client !== "string" && typeof client !== "number") throw new FieldError("client is no string or number");
  const invoke = readTime(fields, "invoke");
  const request = readRequest(fields.take("request"), "request");
  const result = readResult(fields.take("result"), request);
  const end = result.status === "unknown" && !fields.has("return") ? invoke : readTime(fields, "return");
  if (result.status !== "unknown" && end < invoke) throw new FieldError("return is before invoke");
  return { operation: { client, invoke: 0, return: 0, request, result }, invoke, return: end < invoke ? invoke : end };
}

function readStored(value: unknown, where: string): StoredKeyValue {
  const fields = new JsonFields(value, where);
  const kv: StoredKeyValue = {
    key: fields.text("key"),
    value: fields.text("value"),
    createRevision: fields.integer("createRevision", 1),
    modRevision: fields.integer("modRevision", 1),
    version: fields.integer("version", 1),
    lease: fields.has("lease") ? fields.identity("lease") : "0",
  };
  fields.end();
  return kv;
}

function readStart(value: unknown): HistoryStart {
  const fields = new JsonFields(value, "start");
  const revision = fields.integer("revision", 1);
  const compactRevision = fields.has("compactRevision") ? fields.integer("compactRevision", -1) : -1;
  const kvs = fields.has("kvs") ? fields.list("kvs").map((kv, i) => readStored(kv, `start.kvs[${i}]`)) : [];
  fields.end();
  if (compactRevision > revision) throw new FieldError("start.compactRevision is past start.revision");
  if (kvs.some((kv) => kv.modRevision > revision)) throw new FieldError("start.kvs holds a key past start.revision");
  return { revision, compactRevision, kvs };
}

/** Makes all times relative to the earliest one, so that numbers represent them exactly. */
function withTimes(timed: readonly Timed[]): HistoryOperation[] {
  let from = timed[0]?.invoke ?? 0n;
  for (const { invoke } of timed) if (invoke < from) from = invoke;
  return timed.map(({ operation, invoke, return: end }) => {
    const span = end - from;
    if (span > BigInt(Number.MAX_SAFE_INTEGER)) throw new HistoryFormatError(0, "the history lasts too long");
    return { ...operation, invoke: Number(invoke - from), return: Number(span) };
  });
}

/**
 * Reads a history from JSON lines. Times are relative to the earliest one.
 *
 * @throws HistoryFormatError for the first invalid line.
 */
export function parseHistory(lines: Iterable<string>): RecordedHistory {
  const timed: Timed[] = [];
  const numbers: number[] = [];
  let start: HistoryStart | undefined;
  let number = 0;
  for (const line of lines) {
    number += 1;
    if (line.trim() === "") continue;
    try {
      const fields = new JsonFields(JSON.parse(line), "");
      if (fields.has("start")) {
        if (numbers.length > 0 || start !== undefined) throw new FieldError("start may stand only in the first line");
        start = readStart(fields.take("start"));
        continue;
      }
      const operation = readOperation(fields);
      checkPast(operation.operation, start);
      timed.push(operation);
      numbers.push(number);
    } catch (error) {
      if (error instanceof FieldError) throw new HistoryFormatError(number, error.message);
      if (error instanceof SyntaxError) throw new HistoryFormatError(number, `not JSON: ${error.message}`);
      throw error;
    }
  }
  const operations = withTimes(timed);
  return { history: start === undefined ? { operations } : { start, operations }, lines: numbers };
}

/** Refuses reads of revisions from before the history, because their state is unknown. */
function checkPast({ request, result }: HistoryOperation, start: HistoryStart | undefined): void {
  if (start === undefined || request.kind !== "range" || result.status !== "ok") return;
  const revision = request.revision ?? 0;
  if (revision > 0 && revision < start.revision) {
    throw new FieldError(`request.revision ${revision} is from before the history, which starts at ${start.revision}`);
  }
}

/** Writes a history as JSON lines, each with a newline at its end. */
export function* formatHistory(history: ClientHistory): Generator<string> {
  if (history.start !== undefined) yield `${JSON.stringify({ start: history.start })}\n`;
  for (const operation of history.operations) yield `${JSON.stringify(operation)}\n`;
}
