/**
 * Revoked certificates, as one block of the cluster key with the items `{ id, user?, generation }`.
 *
 * "All that a user has so far" needs no clock. Each revocation of a user has a random ID, and each later certificate of
 * that user names the ID in its subject. A certificate from an outdated copy of the key lacks it, and is revoked too.
 */
import { randomBytes, type X509Certificate } from "node:crypto";
import { subjectValues } from "../tls/names.ts";
import { serialKey } from "../tls/revocation-list.ts";
import { jsonBlock, parseJsonBlocks } from "./json-block.ts";

export interface Revocation {
  /** Without a user, the serial number of one certificate. */
  readonly id: string;
  readonly user?: string;
}

/** It ends together with the generation that has this fingerprint. */
type Stored = Revocation & { readonly generation: string };

export const userRevocation = (user: string): Revocation => ({ id: randomBytes(6).toString("hex"), user });

export const certificateRevocation = ({ serialNumber }: X509Certificate): Revocation => ({
  id: serialKey(serialNumber).toLowerCase(),
});

/** Empty for none. As in Go, the last common name counts. */
export const userOf = (certificate: X509Certificate): string => subjectValues(certificate, "CN").at(-1) ?? "";

/** A name with a colon may be a mistaken `name:password`. */
export const withoutPassword = (user: string): string => user.replace(/:.*/s, ":***");

/** Doctor and starting machines compare these texts, so they must stay the same in all releases. */
export const revocationText = ({ id, user }: Revocation): string =>
  user === undefined ? `the certificate ${id}` : `the user ${JSON.stringify(withoutPassword(user))} (${id})`;

const markOf = ({ id }: Revocation): string => `after revocation ${id}`;

/** Returns the organizational units that a new certificate of this user needs. */
export const marksFor = (all: readonly Revocation[], user: string): string[] =>
  all.filter((one) => one.user === user).map(markOf);

/** The parts of a certificate that decide whether it is revoked. */
export interface Revocable {
  readonly id: string;
  /** Undefined for a member, whose name is no user. */
  readonly user: string | undefined;
  readonly marks: readonly string[];
}

export const toRevocable = (certificate: X509Certificate, isClient: boolean): Revocable => ({
  id: certificateRevocation(certificate).id,
  user: isClient ? userOf(certificate) : undefined,
  marks: subjectValues(certificate, "OU"),
});

export function revocationOf(all: readonly Revocation[], { id, user, marks }: Revocable): Revocation | undefined {
  return all.find((one) =>
    one.user === undefined ? one.id === id : one.user === user && !marks.includes(markOf(one)),
  );
}

/** Empty without revocations. */
export const revocationBlock = (all: readonly Stored[]): string => jsonBlock("revocations", all);

/** @throws Error if a block is damaged. */
export const parseRevocations = (text: string): Stored[] => parseJsonBlocks("revocations", text) as Stored[];
