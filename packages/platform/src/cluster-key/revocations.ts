/**
 * Revoked certificates, as one PEM block of the cluster key. Earlier releases skip the block.
 *
 * ```
 * | first 8 bytes of the SHA-256 of the rest | JSON: [{ id, user?, generation }] |
 * ```
 *
 * "All that a user has so far" needs no clock. Each revocation of a user has a random ID, and each later certificate of
 * that user names the ID in its subject. A certificate from an outdated copy of the key lacks it, and is revoked too.
 */
import { createHash, randomBytes, type X509Certificate } from "node:crypto";
import { subjectValues } from "../tls/names.ts";
import { serialKey } from "../tls/revocation-list.ts";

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

const label = "QUORATE REVOCATIONS";
const sumBytes = 8;
const sumOf = (json: Buffer): Buffer => createHash("sha256").update(json).digest().subarray(0, sumBytes);

/** Empty without revocations. */
export function revocationBlock(all: readonly Stored[]): string {
  if (all.length === 0) return "";
  const json = Buffer.from(JSON.stringify(all));
  const lines = Buffer.concat([sumOf(json), json])
    .toString("base64")
    .replace(/.{1,64}/g, "$&\n");
  return `-----BEGIN ${label}-----\n${lines}-----END ${label}-----\n`;
}

/** @throws Error if a block is damaged. */
export function parseRevocations(text: string): Stored[] {
  const damaged = (): Error => new Error("its revocations are damaged; copy the file again");
  const blocks = [...text.matchAll(new RegExp(`-----BEGIN ${label}-----([^-]*)-----END ${label}-----`, "g"))];
  if (text.split(label).length !== 2 * blocks.length + 1) throw damaged();
  return blocks.flatMap(([, body = ""]) => {
    const bytes = Buffer.from(body, "base64");
    const json = bytes.subarray(sumBytes);
    if (!sumOf(json).equals(bytes.subarray(0, sumBytes))) throw damaged();
    return JSON.parse(json.toString()) as Stored[];
  });
}
