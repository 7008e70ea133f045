/**
 * Reads certificate revocation lists (CRL, RFC 5280 §5.1), and decides whether one of them revokes a certificate. As in
 * etcd, a list stays valid after its "next update".
 *
 * A serial number is unique only for one issuer, and many CAs count from 1. So a list revokes a certificate only if both
 * have the same issuer. The signature decides that, because two CAs can share a name, and because some tools write the
 * name into the list in another form.
 *
 * ```
 * CertificateList  SEQUENCE
 *   TBSCertList    SEQUENCE
 *     version              INTEGER, optional
 *     signature            SEQUENCE
 *     issuer               SEQUENCE
 *     thisUpdate           UTCTime or GeneralizedTime
 *     nextUpdate           the same, optional
 *     revokedCertificates  SEQUENCE of SEQUENCE { serial INTEGER, date, extensions }, optional
 *     extensions           [0], optional
 *   signatureAlgorithm, signatureValue
 * ```
 */
import { type KeyObject, verify, type X509Certificate } from "node:crypto";
import { pemText } from "./pem.ts";

const tagInteger = 0x02;
const tagBitString = 0x03;
const tagObjectId = 0x06;
const tagUtcTime = 0x17;
const tagGeneralizedTime = 0x18;
const tagSequence = 0x30;
const tagVersion = 0xa0;

const pemBlock = /-----BEGIN X509 CRL-----([\s\S]*?)-----END X509 CRL-----/g;

/** The hash of each algorithm for signatures, by its object identifier in DER: RSA, ECDSA and Ed25519. */
const hashes: Readonly<Record<string, string | null>> = {
  "2a864886f70d010105": "sha1",
  "2a864886f70d01010b": "sha256",
  "2a864886f70d01010c": "sha384",
  "2a864886f70d01010d": "sha512",
  "2a8648ce3d0401": "sha1",
  "2a8648ce3d040302": "sha256",
  "2a8648ce3d040303": "sha384",
  "2a8648ce3d040304": "sha512",
  "2b6570": null,
};

/** A serial number with so many hexadecimal digits is random, so two CAs do not choose it by accident. */
const randomSerialDigitsMin = 14;

export interface RevocationList {
  /** The content of the issuer's name in DER. */
  readonly issuer: Buffer;
  /** In the form of `serialKey`. */
  readonly serials: ReadonlySet<string>;
  /** Returns undefined if the list has an algorithm that `hashes` lacks. */
  isSignedBy(key: KeyObject): boolean | undefined;
}

/** Normalizes a serial number: hexadecimal digits in upper case, without leading zeros. */
export function serialKey(hex: string): string {
  return hex.toUpperCase().replace(/^0+(?=.)/, "");
}

/**
 * @param file one list in DER, or any number of lists in PEM.
 * @throws Error if the file contains no list, or a truncated one.
 */
export function parseRevocationLists(file: Buffer): RevocationList[] {
  const blocks = [...pemText(file).matchAll(pemBlock)].map(([, text]) => Buffer.from(text ?? "", "base64"));
  return (blocks.length === 0 ? [file] : blocks).map(parseList);
}

function parseList(der: Buffer): RevocationList {
  const parts = new DerReader(new DerReader(der).read(tagSequence));
  const fields = new DerReader(parts.read(tagSequence));
  const signed = parts.consumed;
  if (fields.tag === tagInteger) fields.read(tagInteger);
  fields.read(tagSequence);
  const issuer = fields.read(tagSequence);
  while (fields.tag === tagUtcTime || fields.tag === tagGeneralizedTime) fields.read(fields.tag);
  const entries = new DerReader(fields.tag === tagSequence ? fields.read(tagSequence) : Buffer.alloc(0));
  const serials = new Set<string>();
  while (entries.tag !== undefined) {
    const serial = new DerReader(entries.read(tagSequence)).read(tagInteger);
    serials.add(serialKey(serial.toString("hex")));
  }
  const hash = hashes[new DerReader(parts.read(tagSequence)).read(tagObjectId).toString("hex")];
  const signature = parts.read(tagBitString).subarray(1);
  const isSignedBy = (key: KeyObject): boolean | undefined => {
    try {
      return hash === undefined ? undefined : verify(hash, signed, key, signature);
    } catch {
      return false; // The key is for another algorithm.
    }
  };
  return { issuer, serials, isSignedBy };
}

function issuerNameOf({ raw }: X509Certificate): Buffer {
  const fields = new DerReader(new DerReader(new DerReader(raw).read(tagSequence)).read(tagSequence));
  if (fields.tag === tagVersion) fields.read(tagVersion);
  fields.read(tagInteger);
  fields.read(tagSequence);
  return fields.read(tagSequence);
}

/** @param cas the verified certificates among which the issuer may be. */
export function revokes(list: RevocationList, certificate: X509Certificate, cas: readonly X509Certificate[]): boolean {
  const serial = serialKey(certificate.serialNumber);
  if (!list.serials.has(serial)) return false;
  const issuer = cas.find((ca) => certificate.verify(ca.publicKey));
  const isSigned = issuer && list.isSignedBy(issuer.publicKey);
  if (isSigned === true) return true;
  // A CA may sign its lists with another key than its certificates.
  const mayBeOwn = isSigned === undefined || serial.length >= randomSerialDigitsMin;
  return mayBeOwn && list.issuer.equals(issuerNameOf(certificate));
}

/** Reads the elements of one level of a DER structure. */
class DerReader {
  readonly #bytes: Buffer;
  #at = 0;

  constructor(bytes: Buffer) {
    this.#bytes = bytes;
  }

  /** The tag of the next element. Undefined at the end. */
  get tag(): number | undefined {
    return this.#bytes[this.#at];
  }

  /** The elements that have been read, with their tags and lengths. */
  get consumed(): Buffer {
    return this.#bytes.subarray(0, this.#at);
  }

  /** Returns the content of the next element and moves past it. @throws Error if it has another tag or is truncated. */
  read(tag: number): Buffer {
    const bytes = this.#bytes;
    const short = bytes[this.#at + 1];
    if (this.tag !== tag || short === undefined) throw new Error("not a revocation list in DER or PEM");
    let start = this.#at + 2;
    let length = short;
    if (short >= 0x80) {
      const size = short - 0x80;
      if (size === 0 || size > 4 || start + size > bytes.length) throw new Error("the revocation list is damaged");
      length = bytes.readUIntBE(start, size);
      start += size;
    }
    const end = start + length;
    if (end > bytes.length) throw new Error("the revocation list is truncated");
    this.#at = end;
    return bytes.subarray(start, end);
  }
}
