import { encodeResponseHeader, type ResponseHeader } from "@quorate/api";
import type { Member } from "@quorate/member";

/** Creates response headers: cluster, member, revision and term. */
export class Headers {
  readonly #member: Member;

  constructor(member: Member) {
    this.#member = member;
  }

  at(revision: number): ResponseHeader {
    const { clusterId, id, appliedTerm } = this.#member;
    return { clusterId, memberId: id, revision, raftTerm: appliedTerm };
  }

  /** The header at the store's current revision. */
  now(): ResponseHeader {
    return this.at(this.#member.stateMachine.store.revision);
  }

  /** The header for the Cluster service, where the revision is 0. */
  ofCluster(): ResponseHeader {
    return this.at(0);
  }
}

/**
 * Encodes the field `header` of responses. Consecutive responses usually have the same header, so the last one is
 * cached.
 */
export class EncodedHeaders {
  readonly #headers: Headers;
  #revision = -1;
  #term = -1;
  #bytes: Uint8Array = new Uint8Array(0);

  constructor(headers: Headers) {
    this.#headers = headers;
  }

  at(revision: number): Uint8Array {
    const header = this.#headers.at(revision);
    if (revision === this.#revision && header.raftTerm === this.#term) return this.#bytes;
    const encoded = encodeResponseHeader(header);
    this.#bytes = new Uint8Array(2 + encoded.length);
    this.#bytes[0] = 0x0a;
    this.#bytes[1] = encoded.length;
    this.#bytes.set(encoded, 2);
    this.#revision = revision;
    this.#term = header.raftTerm;
    return this.#bytes;
  }
}
