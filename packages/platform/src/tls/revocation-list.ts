/**
 * Reads the serial numbers in a certificate revocation list (CRL, RFC 5280 §5.1). As in etcd, only the serial numbers
 * matter: the signature is not checked, and a list stays valid after its "next update".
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
import { pemText } from "./pem.ts";

const tagInteger = 0x02;
const tagUtcTime = 0x17;
const tagGeneralizedTime = 0x18;
const tagSequence = 0x30;

const pemBlock = /-----BEGIN X509 CRL-----([\s\S]*?)-----END X509 CRL-----/g;

/** Serial numbers in the form of `serialKey`. */
export type SerialNumbers = ReadonlySet<string>;

/** Normalizes a serial number: hexadecimal digits in upper case, without leading zeros. */
export function serialKey(hex: string): string {
  return hex.toUpperCase().replace(/^0+(?=.)/, "");
}

/**
 * Returns the serial numbers that a file revokes.
 *
 * @param file one list in DER, or any number of lists in PEM.
 * @throws Error if the file contains no list, or a truncated one.
 */
export function revokedSerials(file: Buffer): SerialNumbers {
  const serials = new Set<string>();
  const blocks = [...pemText(file).matchAll(pemBlock)].map(([, text]) => Buffer.from(text ?? "", "base64"));
  for (const der of blocks.length === 0 ? [file] : blocks) addSerials(der, serials);
  return serials;
}

function addSerials(der: Buffer, serials: Set<string>): void {
  const list = new DerReader(new DerReader(der).read(tagSequence)).read(tagSequence);
  const fields = new DerReader(list);
  if (fields.tag === tagInteger) fields.read(tagInteger);
  fields.read(tagSequence);
  fields.read(tagSequence);
  while (fields.tag === tagUtcTime || fields.tag === tagGeneralizedTime) fields.read(fields.tag);
  if (fields.tag !== tagSequence) return;
  const entries = new DerReader(fields.read(tagSequence));
  while (entries.tag !== undefined) {
    const serial = new DerReader(entries.read(tagSequence)).read(tagInteger);
    serials.add(serialKey(serial.toString("hex")));
  }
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
