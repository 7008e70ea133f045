import { decodeKeyValue, type KeyValue, type ResponseHeader } from "@quorate/api";
import { goQuoteBytes, hexId, leaseHex, type LeaseId } from "@quorate/base";
import type { Io } from "../io.ts";

/** Writes lines of the form `"Name" : value`. */
export class FieldWriter {
  readonly io: Pick<Io, "out">;
  readonly #isHex: boolean;

  constructor(io: Pick<Io, "out">, isHex: boolean) {
    this.io = io;
    this.#isHex = isHex;
  }

  line(name: string, value: string | number | boolean | bigint): void {
    this.io.out(`"${name}" : ${value}\n`);
  }

  id(name: string, id: bigint): void {
    this.line(name, this.#isHex ? hexId(id) : BigInt.asUintN(64, id));
  }

  /** Prints zeros for a missing header. Omits a revision of 0, as etcdctl does. */
  header(header: ResponseHeader | undefined): void {
    this.id("ClusterID", header?.clusterId ?? 0n);
    this.id("MemberID", header?.memberId ?? 0n);
    if ((header?.revision ?? 0) > 0) this.line("Revision", header?.revision ?? 0);
    this.line("RaftTerm", header?.raftTerm ?? 0);
  }

  pair(prefix: string, kv: KeyValue): void {
    this.line(`${prefix}Key`, goQuoteBytes(kv.key));
    this.line(`${prefix}CreateRevision`, kv.createRevision);
    this.line(`${prefix}ModRevision`, kv.modRevision);
    this.line(`${prefix}Version`, kv.version);
    this.line(`${prefix}Value`, goQuoteBytes(kv.value));
    this.line(`${prefix}Lease`, this.#isHex ? leaseHex(kv.lease) : kv.lease);
  }

  pairs(prefix: string, kvs: readonly Uint8Array[]): void {
    for (const encoded of kvs) this.pair(prefix, decodeKeyValue(encoded));
  }

  lease(id: LeaseId): void {
    this.line("ID", this.#isHex ? leaseHex(id) : id);
  }
}
