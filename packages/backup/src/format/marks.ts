/**
 * The checksums of writes that a target shows without a key: the marks in the names, and the sums in `rows.json`.
 *
 * Suppose that `door/pin` holds four digits, and a name has the plain digest of that write. A reader of the target then
 * tries 10,000 values. A key for the digest helps only if the reader lacks it, so neither a salt in the target nor a
 * public key will do. An agent that encrypts therefore uses a secret of its own, which no reader needs.
 *
 * ```
 * mark, in hexadecimal digits   | shape: 5 | ID of the secret: 5 | HMAC of the revision and its changes: 6 |
 * ```
 *
 * The *shape* covers no byte and no length of a key or a value. The price is that an agent with another secret can
 * compare only the shape, so it takes two revisions for alike if they differ only in their keys and values.
 */
import { createHmac } from "node:crypto";
import type { Setting } from "@quorate/api";
import { emptyBytes } from "@quorate/base";
import { decodeKeyValue } from "@quorate/mvcc";
import { decodeChanges, encodeChanges } from "./events.ts";
import { digestOf } from "./names.ts";

/** The mark of the revision to which a restore or a recovery has jumped. No watch delivers its empty row. */
export const jumpMark: string = digestOf(encodeChanges([{ isDeletion: false, row: emptyBytes }]));

/** `alike`: the checksum was made with another secret, and its shape fits. */
export type Likeness = "same" | "alike" | "different";

const digits = { shape: 5, secretId: 5, hmac: 6, ofRow: 4 } as const;
const rowSums = 16 ** digits.ofRow;

function shapeOf(rows: readonly Uint8Array[]): string {
  const facts = rows.map((row) => {
    const { createRevision, version, lease } = decodeKeyValue(row);
    return `${createRevision} ${version} ${lease !== 0n}`;
  });
  return digestOf(facts.join()).slice(0, digits.shape);
}

const rowsOf = (changes: Buffer): Uint8Array[] => decodeChanges(changes).map(({ row }) => row);
const rowSumOf = (hex: string): number => Number.parseInt(hex.slice(0, digits.ofRow), 16);

export class Marks {
  /** Tells secrets apart. Undefined for plain digests. */
  readonly secretId: number | undefined;
  readonly #secret: Uint8Array | undefined;

  /** @param secret undefined for a target that is not encrypted. */
  constructor(secret?: Uint8Array) {
    this.#secret = secret;
    this.secretId = secret && Number.parseInt(this.#idDigits(), 16);
  }

  #hmac(label: string, bytes: Uint8Array): string {
    return createHmac("sha256", this.#secret ?? emptyBytes)
      .update(`${label}\n`)
      .update(bytes)
      .digest("hex");
  }

  #idDigits(): string {
    return this.#hmac("id", emptyBytes).slice(0, digits.secretId);
  }

  /** Returns the mark for the name of a segment. @param changes from `encodeChanges`. */
  of(revision: number, changes: Buffer): string {
    const digest = digestOf(changes);
    if (this.#secret === undefined || digest === jumpMark) return digest;
    const hmac = this.#hmac(`revision ${revision}`, changes).slice(0, digits.hmac);
    return shapeOf(rowsOf(changes)) + this.#idDigits() + hmac;
  }

  /** Also takes a plain digest, which the names of releases up to 0.12.0 have in an encrypted target too. */
  compare(mark: string, revision: number, changes: Buffer): Likeness {
    const own = this.of(revision, changes);
    if (mark === own || mark === digestOf(changes)) return "same";
    const hasOwnSecret = mark.startsWith(own.slice(0, digits.shape + digits.secretId));
    return this.#secret !== undefined && !hasOwnSecret && mark.startsWith(own.slice(0, digits.shape))
      ? "alike"
      : "different";
  }

  /** Returns a checksum in hexadecimal. */
  ofSettings(settings: readonly Setting[]): string {
    return this.#hmac("settings", Buffer.from(JSON.stringify(settings.map(({ name, value }) => [name, value]))));
  }

  /** Returns 16 bits of the shape, followed by 16 bits of the HMAC. Without a secret, it returns 16 bits of the digest. */
  ofRow(position: string, row: Uint8Array): number {
    if (this.#secret === undefined) return rowSumOf(digestOf(row));
    return rowSumOf(shapeOf([row])) * rowSums + rowSumOf(this.#hmac(`row ${position}`, row));
  }

  /** @param secretId of the marks that have made `sum`. */
  compareRow(sum: number, secretId: number | undefined, position: string, row: Uint8Array): Likeness {
    if (secretId !== undefined && secretId !== this.secretId)
      return Math.floor(sum / rowSums) === rowSumOf(shapeOf([row])) ? "alike" : "different";
    return sum === (secretId === undefined ? plainMarks : this).ofRow(position, row) ? "same" : "different";
  }
}

export const plainMarks: Marks = new Marks();
