/** The open connections of a machine with a cluster key. */
import type { X509Certificate } from "node:crypto";
import { plainAddress } from "@quorate/base";
import { dismiss } from "../tls/dismissal.ts";
import type { SecureConnection } from "../tls/policy.ts";
import { type ClusterKey, fingerprintOf, type Generation, hasSigned, type CaRole } from "./key-file.ts";
import { toRevocable } from "./revocations.ts";
import { certificateRefusal } from "./trust.ts";
import { Uses } from "./uses.ts";

interface Link {
  readonly role: CaRole;
  readonly isDialled: boolean;
  readonly certificate: X509Certificate;
  /** It has signed the certificate. Undefined if there is another CA between them. */
  readonly generation: Generation | undefined;
}

/** Tells whether a change of the key ends a connection. */
export function mustEnd(
  { role, isDialled, certificate, generation }: Link,
  before: ClusterKey,
  key: ClusterKey,
): boolean {
  const isTrusted = (old: Generation): boolean =>
    key.some((one) => one[role].certificate.fingerprint256 === old[role].certificate.fingerprint256);
  if (!(generation === undefined ? before.every(isTrusted) : isTrusted(generation))) return true;
  // The other member would cut this connection at its step `drop`. But only this side can end a stream without a loss.
  if (role === "members" && !isDialled && fingerprintOf(before[0]) !== fingerprintOf(key[0])) return true;
  return certificateRefusal(key, role, certificate) !== undefined;
}

export class Connections {
  readonly uses: Uses = new Uses(() => performance.now());
  readonly #open: Set<Link & SecureConnection> = new Set();

  /** @param before the key at the start of the handshake, which the other side can delay. */
  add(connection: SecureConnection, role: CaRole, before: ClusterKey, key: ClusterKey): void {
    const { socket, certificate } = connection;
    const generation = before.find((one) => hasSigned(one[role], certificate));
    const link = { ...connection, role, generation };
    if (before !== key && mustEnd(link, before, key)) {
      socket.destroy();
      return;
    }
    this.#open.add(link);
    const isClient = role === "clients" && generation !== undefined;
    const endUse = isClient
      ? this.uses.begin(
          fingerprintOf(generation),
          toRevocable(certificate, true),
          plainAddress(socket.remoteAddress ?? ""),
        )
      : undefined;
    socket.once("close", () => {
      this.#open.delete(link);
      endUse?.();
    });
  }

  onKeyChanged(before: ClusterKey, key: ClusterKey): void {
    for (const link of this.#open) if (mustEnd(link, before, key)) dismiss(link.socket);
  }
}
