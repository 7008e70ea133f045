/** The output of the commands for leases. */
import {
  encodeResponseHeader,
  type LeaseGrantResponse,
  type LeaseKeepAliveResponse,
  type LeaseLeasesResponse,
  type LeaseRevokeResponse,
  type LeaseTimeToLiveResponse,
  newResponseHeader,
  type ResponseHeader,
} from "@quorate/api";
import { goQuoteBytes, leaseHex, type LeaseId } from "@quorate/base";
import type { FieldWriter } from "./fields.ts";
import { JsonObject } from "./json.ts";
import { headerJson, leaseGrantJson, leaseKeepAliveJson, leasesJson, leaseTimeToLiveJson } from "./messages.ts";
import type { Printout } from "./printer.ts";

const space = new Uint8Array([0x20]);

/** As protobuf, etcdctl prints only the header of these responses. */
const encodeHeader = (header: ResponseHeader | undefined): Uint8Array =>
  encodeResponseHeader(header ?? newResponseHeader());

function leaseFields(w: FieldWriter, { header, id, ttl }: LeaseKeepAliveResponse): void {
  w.header(header);
  w.lease(id);
  w.line("TTL", ttl);
}

export const grantPrintout = (r: LeaseGrantResponse): Printout => ({
  simple: (w) => w.line(`lease ${leaseHex(r.id)} granted with TTL(${r.ttl}s)`),
  json: () => leaseGrantJson(r).text(),
  fields: (w) => leaseFields(w, r),
  protobuf: () => encodeHeader(r.header),
});

export const revokePrintout = (id: LeaseId, { header }: LeaseRevokeResponse): Printout => ({
  simple: (w) => w.line(`lease ${leaseHex(id)} revoked`),
  json: () => new JsonObject().object("header", headerJson(header)).text(),
  fields: (w) => w.header(header),
});

export const keepAlivePrintout = (r: LeaseKeepAliveResponse): Printout => ({
  simple: (w) => w.line(`lease ${leaseHex(r.id)} keepalived with TTL(${r.ttl})`),
  json: () => leaseKeepAliveJson(r).text(),
  fields: (w) => leaseFields(w, r),
  protobuf: () => encodeHeader(r.header),
});

/** @param withKeys the request asked for the keys of the lease. */
export const timeToLivePrintout = (r: LeaseTimeToLiveResponse, withKeys: boolean): Printout => ({
  simple(w) {
    const name = `lease ${leaseHex(r.id)}`;
    if (r.grantedTtl === 0 && r.ttl === -1) return w.line(`${name} already expired`);
    w.io.out(`${name} granted with TTL(${r.grantedTtl}s), remaining(${r.ttl}s)`);
    if (withKeys) {
      w.io.out(", attached keys([");
      for (const [at, key] of r.keys.entries()) w.io.out(at === 0 ? key : Buffer.concat([space, key]));
      w.io.out("])");
    }
    w.line("");
  },
  json: () => leaseTimeToLiveJson(r).text(),
  fields(w) {
    leaseFields(w, r);
    w.line("GrantedTTL", r.grantedTtl);
    for (const key of r.keys) w.line("Key", goQuoteBytes(key));
  },
  protobuf: () => encodeHeader(r.header),
});

export const leasesPrintout = (r: LeaseLeasesResponse): Printout => ({
  simple(w) {
    w.line(`found ${r.leases.length} leases`);
    for (const { id } of r.leases) w.line(leaseHex(id));
  },
  json: () => leasesJson(r).text(),
  fields(w) {
    w.header(r.header);
    for (const { id } of r.leases) w.lease(id);
  },
  protobuf: () => encodeHeader(r.header),
});
