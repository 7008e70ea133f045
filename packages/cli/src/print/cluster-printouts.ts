/** The output of the commands for members, endpoints, alarms and downgrades. */
import {
  alarmName,
  type AlarmResponse,
  type DowngradeResponse,
  encodeAlarmResponse,
  encodeDowngradeResponse,
  type MoveLeaderResponse,
} from "@quorate/api";
import { hexId } from "@quorate/base";
import { alarmText } from "./alarms.ts";
import { goQuote } from "./go-text.ts";
import { JsonObject, jsonString } from "./json.ts";
import {
  alarmJson,
  hashJson,
  headerJson,
  membersHexJson,
  membersJson,
  type MembersResponse,
  statusJson,
} from "./messages.ts";
import type { Printout } from "./printer.ts";
import {
  type EndpointHash,
  type EndpointHealth,
  type EndpointStatus,
  hashTable,
  healthTable,
  memberTable,
  statusTable,
} from "./rows.ts";

/** A change of one member. `encoded` is the response for the protobuf format. */
interface MemberChange {
  readonly kind: "add" | "remove" | "update" | "promote";
  readonly id: bigint;
  readonly response: MembersResponse;
  readonly encoded: Uint8Array;
}

const pastTense = { remove: "removed from", update: "updated in", promote: "promoted in" } as const;

const jsonList = (items: readonly JsonObject[]): string =>
  items.length === 0 ? "null" : `[${items.map((item) => item.text()).join(",")}]`;
const endpointJson = (endpoint: string): JsonObject => new JsonObject().always("Endpoint", jsonString(endpoint));

export const memberListPrintout = (r: MembersResponse, encoded: Uint8Array): Printout => ({
  simple: (w) => w.rows(memberTable(r)),
  json: (isHex) => (isHex ? membersHexJson(r) : membersJson(r).text()),
  fields(w) {
    w.header(r.header);
    for (const m of r.members) {
      w.id("ID", m.id);
      w.line("Name", goQuote(m.name));
      for (const url of m.peerUrls) w.line("PeerURL", goQuote(url));
      for (const url of m.clientUrls) w.line("ClientURL", goQuote(url));
      w.line("IsLearner", m.isLearner);
      w.io.out("\n");
    }
  },
  table: () => memberTable(r),
  protobuf: () => encoded,
});

export const memberChangePrintout = ({ kind, id, response, encoded }: MemberChange): Printout => ({
  simple(w) {
    const member = hexId(id).padStart(16);
    const cluster = hexId(response.header?.clusterId ?? 0n).padStart(16);
    const learner = response.member?.isLearner === true ? " as learner" : "";
    const done = kind === "add" ? `added${learner} to` : pastTense[kind];
    w.line(`Member ${member} ${done} cluster ${cluster}`);
  },
  json: () => membersJson(response).text(),
  protobuf: () => encoded,
});

export const healthPrintout = (list: readonly EndpointHealth[]): Printout => ({
  simple(w) {
    for (const h of list) {
      if (h.error === "") w.line(`${h.endpoint} is healthy: successfully committed proposal: took = ${h.took}`);
      else w.io.err(`${h.endpoint} is unhealthy: failed to commit proposal: ${h.error}\n`);
    }
  },
  json: () =>
    jsonList(
      list.map((h) =>
        new JsonObject()
          .always("endpoint", jsonString(h.endpoint))
          .always("health", String(h.health))
          .always("took", jsonString(h.took))
          .string("error", h.error),
      ),
    ),
  fields(w) {
    for (const h of list) {
      w.line("Endpoint", goQuote(h.endpoint));
      w.line("Health", h.health);
      w.line("Took", h.took);
      w.line("Error", h.error);
      w.io.out("\n");
    }
  },
  table: () => healthTable(list),
});

export const statusPrintout = (list: readonly EndpointStatus[]): Printout => ({
  simple: (w) => w.rows(statusTable(list)),
  json: () => jsonList(list.map((s) => endpointJson(s.endpoint).object("Status", statusJson(s.status)))),
  fields(w) {
    for (const { endpoint, status: s } of list) {
      w.header(s.header);
      w.line("Version", goQuote(s.version));
      w.line("StorageVersion", goQuote(s.storageVersion));
      w.line("DBSize", s.dbSize);
      w.line("DBSizeInUse", s.dbSizeInUse);
      w.line("DBSizeQuota", s.dbSizeQuota);
      w.line("Leader", BigInt.asUintN(64, s.leader));
      w.line("IsLearner", s.isLearner);
      w.line("RaftIndex", s.raftIndex);
      w.line("RaftAppliedIndex", s.raftAppliedIndex);
      w.line("Errors", `[${s.errors.join(" ")}]`);
      w.line("Endpoint", goQuote(endpoint));
      w.line("DowngradeTargetVersion", goQuote(s.downgradeInfo?.targetVersion ?? ""));
      w.line("DowngradeEnabled", s.downgradeInfo?.enabled ?? false);
      w.io.out("\n");
    }
  },
  table: () => statusTable(list),
});

export const hashPrintout = (list: readonly EndpointHash[]): Printout => ({
  simple: (w) => w.rows(hashTable(list)),
  json: () => jsonList(list.map((h) => endpointJson(h.endpoint).object("HashKV", hashJson(h.hash)))),
  fields(w) {
    for (const { endpoint, hash } of list) {
      w.header(hash.header);
      w.line("Endpoint", goQuote(endpoint));
      w.line("Hash", hash.hash);
      w.line("HashRevision", hash.hashRevision);
      w.io.out("\n");
    }
  },
  table: () => hashTable(list),
});

export const moveLeaderPrintout = (leader: bigint, target: bigint, { header }: MoveLeaderResponse): Printout => ({
  simple: (w) => w.line(`Leadership transferred from ${hexId(leader)} to ${hexId(target)}`),
  json: () => new JsonObject().object("header", headerJson(header)).text(),
});

export const alarmPrintout = (r: AlarmResponse): Printout => ({
  simple(w) {
    for (const alarm of r.alarms) w.line(alarmText(alarm));
  },
  json: () => alarmJson(r).text(),
  fields(w) {
    w.header(r.header);
    for (const { memberId, alarm } of r.alarms) {
      w.id("MemberID", memberId);
      w.line("AlarmType", alarmName(alarm));
      w.io.out("\n");
    }
  },
  protobuf: () => encodeAlarmResponse(r),
});

/** @param action the command: "validate", "enable" or "cancel". */
export const downgradePrintout = (action: string, r: DowngradeResponse): Printout => ({
  simple: (w) => w.line(`Downgrade ${action} success, cluster version ${r.version}`),
  json: () => new JsonObject().object("header", headerJson(r.header)).string("version", r.version).text(),
  protobuf: () => encodeDowngradeResponse(r),
});
