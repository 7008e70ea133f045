/** The output formats JSON, table and protobuf. */
import {
  type AlarmResponse,
  type DowngradeResponse,
  encodeDowngradeResponse,
  type DeleteRangeResponse,
  encodeAlarmResponse,
  EventType,
  encodeDeleteRangeResponse,
  encodeKeyValue,
  encodePutResponse,
  encodeRangeResponse,
  encodeResponseHeader,
  encodeTxnResponse,
  encodeWatchResponse,
  type LeaseGrantResponse,
  type LeaseKeepAliveResponse,
  type LeaseLeasesResponse,
  type LeaseRevokeResponse,
  type LeaseTimeToLiveResponse,
  type MoveLeaderResponse,
  newResponseHeader,
  type PutResponse,
  type RangeResponse,
  type ResponseHeader,
  type TxnResponse,
  type WatchResponse,
} from "@quorate/api";
import type { LeaseId } from "@quorate/base";
import type { AuthOutput } from "./auth.ts";
import { FieldsPrinter } from "./fields.ts";
import { JsonObject, jsonString } from "./json.ts";
import {
  alarmJson,
  deleteJson,
  hashJson,
  headerJson,
  leaseGrantJson,
  leaseKeepAliveJson,
  leasesJson,
  leaseTimeToLiveJson,
  type MembersResponse,
  membersHexJson,
  membersJson,
  putJson,
  rangeJson,
  statusJson,
  txnJson,
  watchJson,
  type WatchAnswer,
} from "./messages.ts";
import type { EndpointHash, EndpointStatus, EndpointHealth, MemberChange, Printer, Sink } from "./printer.ts";
import { hashTable, healthTable, memberTable, statusTable, type TextTable } from "./rows.ts";
import { SimplePrinter } from "./simple.ts";
import { asciiTable } from "./table.ts";
import { unsupportedFormat } from "./unsupported.ts";

class JsonPrinter implements Printer {
  readonly #sink: Sink;
  readonly #isHex: boolean;

  constructor(sink: Sink, isHex: boolean) {
    this.#sink = sink;
    this.#isHex = isHex;
  }

  #line(text: string): void {
    this.#sink.out(`${text}\n`);
  }

  #list(items: readonly string[]): void {
    this.#line(items.length === 0 ? "null" : `[${items.join(",")}]`);
  }

  get(r: RangeResponse): void {
    this.#line(rangeJson(r).text());
  }

  put(r: PutResponse): void {
    this.#line(putJson(r).text());
  }

  del(r: DeleteRangeResponse): void {
    this.#line(deleteJson(r).text());
  }

  txn(r: TxnResponse): void {
    this.#line(txnJson(r).text());
  }

  memberList(r: MembersResponse): void {
    this.#line(this.#isHex ? membersHexJson(r) : membersJson(r).text());
  }

  memberChange(change: MemberChange): void {
    this.#line(membersJson(change.response).text());
  }

  health(list: readonly EndpointHealth[]): void {
    this.#list(
      list.map((h) =>
        new JsonObject()
          .always("endpoint", jsonString(h.endpoint))
          .always("health", String(h.health))
          .always("took", jsonString(h.took))
          .string("error", h.error)
          .text(),
      ),
    );
  }

  status(list: readonly EndpointStatus[]): void {
    const endpoint = (text: string): JsonObject => new JsonObject().always("Endpoint", jsonString(text));
    this.#list(list.map((s) => endpoint(s.endpoint).object("Status", statusJson(s.status)).text()));
  }

  hash(list: readonly EndpointHash[]): void {
    const endpoint = (text: string): JsonObject => new JsonObject().always("Endpoint", jsonString(text));
    this.#list(list.map((h) => endpoint(h.endpoint).object("HashKV", hashJson(h.hash)).text()));
  }

  moveLeader(_leader: bigint, _target: bigint, r: MoveLeaderResponse): void {
    this.#line(new JsonObject().object("header", headerJson(r.header)).text());
  }

  alarm(r: AlarmResponse): void {
    this.#line(alarmJson(r).text());
  }

  downgrade(_action: string, { header, version }: DowngradeResponse): void {
    this.#line(new JsonObject().object("header", headerJson(header)).string("version", version).text());
  }

  auth({ json }: AuthOutput): void {
    this.#line(json.text());
  }

  watch(r: WatchAnswer): void {
    this.#line(watchJson(r).text());
  }

  leaseGrant(r: LeaseGrantResponse): void {
    this.#line(leaseGrantJson(r).text());
  }

  leaseRevoke(_id: LeaseId, r: LeaseRevokeResponse): void {
    this.#line(new JsonObject().object("header", headerJson(r.header)).text());
  }

  leaseKeepAlive(r: LeaseKeepAliveResponse): void {
    this.#line(leaseKeepAliveJson(r).text());
  }

  leaseTimeToLive(r: LeaseTimeToLiveResponse): void {
    this.#line(leaseTimeToLiveJson(r).text());
  }

  leases(r: LeaseLeasesResponse): void {
    this.#line(leasesJson(r).text());
  }
}

class TablePrinter implements Printer {
  readonly #sink: Sink;

  constructor(sink: Sink) {
    this.#sink = sink;
  }

  #table(table: TextTable): void {
    this.#sink.out(asciiTable(table.header, table.rows));
  }

  get(): never {
    return unsupportedFormat("table");
  }

  put(): never {
    return unsupportedFormat("table");
  }

  del(): never {
    return unsupportedFormat("table");
  }

  txn(): never {
    return unsupportedFormat("table");
  }

  memberList(r: MembersResponse): void {
    this.#table(memberTable(r));
  }

  memberChange(): never {
    return unsupportedFormat("table");
  }

  health(list: readonly EndpointHealth[]): void {
    this.#table(healthTable(list));
  }

  status(list: readonly EndpointStatus[]): void {
    this.#table(statusTable(list));
  }

  hash(list: readonly EndpointHash[]): void {
    this.#table(hashTable(list));
  }

  moveLeader(): never {
    return unsupportedFormat("table");
  }

  alarm(): never {
    return unsupportedFormat("table");
  }

  downgrade(): never {
    return unsupportedFormat("table");
  }

  auth(): never {
    return unsupportedFormat("table");
  }

  watch(): never {
    return unsupportedFormat("table");
  }

  leaseGrant(): never {
    return unsupportedFormat("table");
  }

  leaseRevoke(): never {
    return unsupportedFormat("table");
  }

  leaseKeepAlive(): never {
    return unsupportedFormat("table");
  }

  leaseTimeToLive(): never {
    return unsupportedFormat("table");
  }

  leases(): never {
    return unsupportedFormat("table");
  }
}

class ProtobufPrinter implements Printer {
  readonly #sink: Sink;

  constructor(sink: Sink) {
    this.#sink = sink;
  }

  get(r: RangeResponse): void {
    this.#sink.out(encodeRangeResponse(r));
  }

  put(r: PutResponse): void {
    this.#sink.out(encodePutResponse(r));
  }

  del(r: DeleteRangeResponse): void {
    this.#sink.out(encodeDeleteRangeResponse(r));
  }

  txn(r: TxnResponse): void {
    this.#sink.out(encodeTxnResponse(r));
  }

  memberList(_r: MembersResponse, encoded: Uint8Array): void {
    this.#sink.out(encoded);
  }

  memberChange(change: MemberChange): void {
    this.#sink.out(change.encoded);
  }

  health(): never {
    return unsupportedFormat("protobuf");
  }

  status(): never {
    return unsupportedFormat("protobuf");
  }

  hash(): never {
    return unsupportedFormat("protobuf");
  }

  moveLeader(): never {
    return unsupportedFormat("protobuf");
  }

  alarm(r: AlarmResponse): void {
    this.#sink.out(encodeAlarmResponse(r));
  }

  downgrade(_action: string, r: DowngradeResponse): void {
    this.#sink.out(encodeDowngradeResponse(r));
  }

  auth({ encoded }: AuthOutput): void {
    this.#sink.out(encoded);
  }

  watch({ header, events, compactRevision, canceled }: WatchAnswer): void {
    const response: Partial<WatchResponse> = {
      header: header ?? newResponseHeader(),
      compactRevision,
      canceled,
      events: events.map(({ type, kv, prevKv }) => ({
        type: type === "delete" ? EventType.DELETE : EventType.PUT,
        kv: encodeKeyValue(kv),
        prevKv: prevKv === undefined ? undefined : encodeKeyValue(prevKv),
      })),
    };
    this.#sink.out(encodeWatchResponse(response));
  }

  /** For responses about leases, etcdctl prints only the header. */
  #header({ header }: { readonly header: ResponseHeader | undefined }): void {
    this.#sink.out(encodeResponseHeader(header ?? newResponseHeader()));
  }

  leaseGrant(r: LeaseGrantResponse): void {
    this.#header(r);
  }

  leaseRevoke(): never {
    return unsupportedFormat("protobuf");
  }

  leaseKeepAlive(r: LeaseKeepAliveResponse): void {
    this.#header(r);
  }

  leaseTimeToLive(r: LeaseTimeToLiveResponse): void {
    this.#header(r);
  }

  leases(r: LeaseLeasesResponse): void {
    this.#header(r);
  }
}

/**
 * Creates the printer of an output format.
 *
 * @param form the value of `--write-out`.
 * @returns undefined if the format is unknown.
 */
export function makePrinter(form: string, sink: Sink, isHex: boolean, valueOnly: boolean): Printer | undefined {
  switch (form) {
    case "simple":
      return new SimplePrinter(sink, isHex, valueOnly);
    case "json":
      return new JsonPrinter(sink, isHex);
    case "fields":
      return new FieldsPrinter(sink, isHex);
    case "table":
      return new TablePrinter(sink);
    case "protobuf":
      return new ProtobufPrinter(sink);
    default:
      return undefined;
  }
}
