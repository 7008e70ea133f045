/** The output of the commands that read, write and watch keys. */
import {
  type DeleteRangeResponse,
  encodeDeleteRangeResponse,
  encodeKeyValue,
  encodePutResponse,
  encodeRangeResponse,
  encodeTxnResponse,
  encodeWatchResponse,
  EventType,
  newResponseHeader,
  type PutResponse,
  type RangeResponse,
  type ResponseOp,
  type TxnResponse,
} from "@quorate/api";
import { deleteJson, putJson, rangeJson, txnJson, type WatchAnswer, watchJson } from "./messages.ts";
import type { Printout } from "./printer.ts";

export const rangePrintout = (r: RangeResponse): Printout => ({
  simple: (w) => w.pairs(r.kvs),
  json: () => rangeJson(r).text(),
  fields(w) {
    w.header(r.header);
    w.pairs("", r.kvs);
    w.line("More", r.more);
    w.line("Count", r.count);
  },
  protobuf: () => encodeRangeResponse(r),
});

export const putPrintout = (r: PutResponse): Printout => ({
  simple(w) {
    w.line("OK");
    if (r.prevKv !== undefined) w.pairs([r.prevKv]);
  },
  json: () => putJson(r).text(),
  fields(w) {
    w.header(r.header);
    if (r.prevKv !== undefined) w.pairs("Prev", [r.prevKv]);
  },
  protobuf: () => encodePutResponse(r),
});

export const deletePrintout = (r: DeleteRangeResponse): Printout => ({
  simple(w) {
    w.line(String(r.deleted));
    w.pairs(r.prevKvs);
  },
  json: () => deleteJson(r).text(),
  fields(w) {
    w.header(r.header);
    w.line("Deleted", r.deleted);
    w.pairs("Prev", r.prevKvs);
  },
  protobuf: () => encodeDeleteRangeResponse(r),
});

function operationPrintout(op: ResponseOp): Printout | undefined {
  if (op.responseRange !== undefined) return rangePrintout(op.responseRange);
  if (op.responsePut !== undefined) return putPrintout(op.responsePut);
  if (op.responseDeleteRange !== undefined) return deletePrintout(op.responseDeleteRange);
  return op.responseTxn && txnPrintout(op.responseTxn);
}

export const txnPrintout = (r: TxnResponse): Printout => ({
  simple(w) {
    w.line(r.succeeded ? "SUCCESS" : "FAILURE");
    for (const op of r.responses) {
      w.line("");
      operationPrintout(op)?.simple(w);
    }
  },
  json: () => txnJson(r).text(),
  fields(w) {
    w.header(r.header);
    w.line("Succeeded", r.succeeded);
    for (const op of r.responses) operationPrintout(op)?.fields?.(w);
  },
  protobuf: () => encodeTxnResponse(r),
});

export const watchPrintout = (r: WatchAnswer): Printout => ({
  simple(w) {
    for (const { type, kv, prevKv } of r.events) {
      w.line(type.toUpperCase());
      if (prevKv !== undefined) w.pair(prevKv);
      w.pair(kv);
    }
  },
  json: () => watchJson(r).text(),
  fields(w) {
    w.header(r.header);
    for (const { type, kv, prevKv } of r.events) {
      w.line("Type", type.toUpperCase());
      if (prevKv !== undefined) w.pair("Prev", prevKv);
      w.pair("", kv);
    }
  },
  protobuf: () =>
    encodeWatchResponse({
      header: r.header ?? newResponseHeader(),
      compactRevision: r.compactRevision,
      canceled: r.canceled,
      events: r.events.map(({ type, kv, prevKv }) => ({
        type: type === "delete" ? EventType.DELETE : EventType.PUT,
        kv: encodeKeyValue(kv),
        prevKv: prevKv === undefined ? undefined : encodeKeyValue(prevKv),
      })),
    }),
});
