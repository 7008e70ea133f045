/**
 * Which credentials of clients the members accept, for a proxy that has no cluster key.
 *
 * The operator copies a changed key to one member after the other. Suppose that only m1 has a revocation so far, and then
 * stops. So the proxy keeps what any member has told: no later answer brings back a certificate or a dropped generation.
 */
import { createHash, X509Certificate } from "node:crypto";
import { subjectValues } from "../tls/names.ts";
import { holderOrganization } from "./certificates.ts";
import { type ClusterKey, revocationsOf } from "./key-file.ts";
import { type Revocation, revocationOf, toRevocable } from "./revocations.ts";

/** What a member tells. Both lists are empty without a cluster key. */
export interface ToldTrust {
  /** The CAs for clients, in PEM. */
  readonly cas: { readonly generation: number; readonly certificate: string }[];
  /** `userHash` is empty for the revocation of one certificate. */
  readonly revocations: { readonly id: string; readonly userHash: string }[];
}

/** A proxy has no user, so it gets no names. */
const hashOf = (user: string): string => createHash("sha256").update(user).digest("hex");

export const toldTrustOf = (key: ClusterKey): ToldTrust => ({
  cas: key.map(({ number, clients }) => ({ generation: number, certificate: clients.certificate.toString() })),
  revocations: revocationsOf(key).map(({ id, user }) => ({ id, userHash: user === undefined ? "" : hashOf(user) })),
});

interface KnownCa {
  readonly generation: number;
  readonly certificate: X509Certificate;
  isDropped: boolean;
}

export class ClientTrust {
  /** By their PEM text. */
  readonly #cas: Map<string, KnownCa> = new Map();
  /** By their IDs. Each `user` is a hash. */
  readonly #revocations: Map<string, Revocation> = new Map();
  readonly #serverCas: () => readonly X509Certificate[];

  /** @param serverCas returns the CAs with which the proxy verifies the members. They include earlier generations. */
  constructor(serverCas: () => readonly X509Certificate[]) {
    this.#serverCas = serverCas;
  }

  /** Returns true if the answer has news. */
  learn({ cas, revocations }: ToldTrust): boolean {
    if (cas.length === 0) return false;
    const before = this.#cas.size + this.#revocations.size;
    for (const { generation, certificate: pem } of cas) {
      if (!this.#cas.has(pem))
        this.#cas.set(pem, { generation, certificate: new X509Certificate(pem), isDropped: false });
    }
    for (const { id, userHash } of revocations)
      this.#revocations.set(id, userHash === "" ? { id } : { id, user: userHash });
    const oldest = Math.min(...cas.map(({ generation }) => generation));
    const dropped = [...this.#cas.values()].filter((ca) => !ca.isDropped && ca.generation < oldest);
    for (const ca of dropped) ca.isDropped = true;
    return dropped.length > 0 || this.#cas.size + this.#revocations.size > before;
  }

  /** Returns why the members would refuse a verified certificate. One from another CA is not theirs to refuse. */
  refusalOf(certificate: X509Certificate): string | undefined {
    if (this.#cas.size === 0) return undefined;
    const isSignedBy = (ca: X509Certificate): boolean => certificate.verify(ca.publicKey);
    const issuer = [...this.#cas.values()].find((ca) => isSignedBy(ca.certificate));
    const untrusted = "the members do not trust the generation of the cluster key that has signed the certificate";
    if (issuer === undefined) {
      const isOfKey =
        subjectValues(certificate, "O").includes(holderOrganization) && this.#serverCas().some(isSignedBy);
      return isOfKey ? untrusted : undefined;
    }
    if (issuer.isDropped) return untrusted;
    const own = toRevocable(certificate, true);
    const revocation = revocationOf([...this.#revocations.values()], { ...own, user: hashOf(own.user ?? "") });
    return revocation && `the certificate is revoked: the cluster key has the revocation ${revocation.id}`;
  }
}
