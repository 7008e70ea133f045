import {
  type AlarmResponse,
  type DowngradeResponse,
  type DeleteRangeResponse,
  decodeKeyValue,
  type KeyValue,
  type LeaseGrantResponse,
  type LeaseKeepAliveResponse,
  type LeaseLeasesResponse,
  type LeaseTimeToLiveResponse,
  type MoveLeaderResponse,
  type PutResponse,
  type RangeResponse,
  type TxnResponse,
} from "@quorate/api";
import { hexId, leaseHex, type LeaseId } from "@quorate/base";
import { textToBytes } from "../byte-text.ts";
import { alarmText } from "./alarms.ts";
import type { AuthOutput } from "./auth.ts";
import type { MembersResponse, WatchAnswer } from "./messages.ts";
import type { EndpointHash, EndpointStatus, EndpointHealth, MemberChange, Printer, Sink } from "./printer.ts";
import { hashTable, memberTable, statusTable, type TextTable } from "./rows.ts";

const newline = new Uint8Array([0x0a]);
const space = new Uint8Array([0x20]);

/** Formats bytes as `\x66\x6f`. */
function hexBytes(bytes: Uint8Array): string {
  let text = "";
  for (const byte of bytes) text += `\\x${byte.toString(16).padStart(2, "0")}`;
  return text;
}

const pastTense = { remove: "removed from", update: "updated in", promote: "promoted in" } as const;

/** The default format: lines for people and shell scripts. */
export class SimplePrinter implements Printer {
  readonly #sink: Sink;
  readonly #isHex: boolean;
  readonly #valueOnly: boolean;

  constructor(sink: Sink, isHex: boolean, valueOnly: boolean) {
    this.#sink = sink;
    this.#isHex = isHex;
    this.#valueOnly = valueOnly;
  }

  #bytes(bytes: Uint8Array): void {
    this.#sink.out(this.#isHex ? hexBytes(bytes) : bytes);
    this.#sink.out(newline);
  }

  #pair(kv: KeyValue): void {
    if (!this.#valueOnly) this.#bytes(kv.key);
    this.#bytes(kv.value);
  }

  #pairs(kvs: readonly Uint8Array[]): void {
    for (const encoded of kvs) this.#pair(decodeKeyValue(encoded));
  }

  get(r: RangeResponse): void {
    this.#pairs(r.kvs);
  }

  auth({ simple }: AuthOutput): void {
    this.#sink.out(textToBytes(simple));
  }

  put(r: PutResponse): void {
    this.#sink.out("OK\n");
    if (r.prevKv !== undefined) this.#pairs([r.prevKv]);
  }

  del(r: DeleteRangeResponse): void {
    this.#sink.out(`${r.deleted}\n`);
    this.#pairs(r.prevKvs);
  }

  txn(r: TxnResponse): void {
    this.#sink.out(r.succeeded ? "SUCCESS\n" : "FAILURE\n");
    for (const op of r.responses) {
      this.#sink.out("\n");
      if (op.responseRange !== undefined) this.get(op.responseRange);
      else if (op.responsePut !== undefined) this.put(op.responsePut);
      else if (op.responseDeleteRange !== undefined) this.del(op.responseDeleteRange);
      else if (op.responseTxn !== undefined) this.txn(op.responseTxn);
    }
  }

  #rows(table: TextTable): void {
    for (const row of table.rows) this.#sink.out(`${row.join(", ")}\n`);
  }

  memberList(r: MembersResponse): void {
    this.#rows(memberTable(r));
  }

  memberChange({ kind, id, response }: MemberChange): void {
    const member = hexId(id).padStart(16);
    const cluster = hexId(response.header?.clusterId ?? 0n).padStart(16);
    const learner = response.member?.isLearner === true ? " as learner" : "";
    const done = kind === "add" ? `added${learner} to` : pastTense[kind];
    this.#sink.out(`Member ${member} ${done} cluster ${cluster}\n`);
  }

  health(list: readonly EndpointHealth[]): void {
    for (const h of list) {
      if (h.error === "") {
        this.#sink.out(`${h.endpoint} is healthy: successfully committed proposal: took = ${h.took}\n`);
      } else this.#sink.err(`${h.endpoint} is unhealthy: failed to commit proposal: ${h.error}\n`);
    }
  }

  status(list: readonly EndpointStatus[]): void {
    this.#rows(statusTable(list));
  }

  hash(list: readonly EndpointHash[]): void {
    this.#rows(hashTable(list));
  }

  alarm(r: AlarmResponse): void {
    for (const alarm of r.alarms) this.#sink.out(`${alarmText(alarm)}\n`);
  }

  downgrade(action: string, { version }: DowngradeResponse): void {
    this.#sink.out(`Downgrade ${action} success, cluster version ${version}\n`);
  }

  moveLeader(leader: bigint, target: bigint, _r: MoveLeaderResponse): void {
    this.#sink.out(`Leadership transferred from ${hexId(leader)} to ${hexId(target)}\n`);
  }

  watch({ events }: WatchAnswer): void {
    for (const { type, kv, prevKv } of events) {
      this.#sink.out(`${type.toUpperCase()}\n`);
      if (prevKv !== undefined) this.#pair(prevKv);
      this.#pair(kv);
    }
  }

  leaseGrant({ id, ttl }: LeaseGrantResponse): void {
    this.#sink.out(`lease ${leaseHex(id)} granted with TTL(${ttl}s)\n`);
  }

  leaseRevoke(id: LeaseId): void {
    this.#sink.out(`lease ${leaseHex(id)} revoked\n`);
  }

  leaseKeepAlive({ id, ttl }: LeaseKeepAliveResponse): void {
    this.#sink.out(`lease ${leaseHex(id)} keepalived with TTL(${ttl})\n`);
  }

  leaseTimeToLive({ id, ttl, grantedTtl, keys }: LeaseTimeToLiveResponse, withKeys: boolean): void {
    const name = `lease ${leaseHex(id)}`;
    if (grantedTtl === 0 && ttl === -1) {
      this.#sink.out(`${name} already expired\n`);
      return;
    }
    this.#sink.out(`${name} granted with TTL(${grantedTtl}s), remaining(${ttl}s)`);
    if (withKeys) {
      this.#sink.out(", attached keys([");
      for (const [at, key] of keys.entries()) this.#sink.out(at === 0 ? key : Buffer.concat([space, key]));
      this.#sink.out("])");
    }
    this.#sink.out(newline);
  }

  leases({ leases }: LeaseLeasesResponse): void {
    this.#sink.out(`found ${leases.length} leases\n`);
    for (const { id } of leases) this.#sink.out(`${leaseHex(id)}\n`);
  }
}
