/**
 * A list as a PEM block of the cluster key. A release that does not know the label skips the block.
 *
 * ```
 * | first 8 bytes of the SHA-256 of the rest | JSON: [item, …] |
 * ```
 */
import { createHash } from "node:crypto";

const sumBytes = 8;
const sumOf = (json: Buffer): Buffer => createHash("sha256").update(json).digest().subarray(0, sumBytes);
const labelOf = (name: string): string => `QUORATE ${name.toUpperCase()}`;

/** Empty without items. @param name of the items, in the plural. */
export function jsonBlock(name: string, items: readonly unknown[]): string {
  if (items.length === 0) return "";
  const json = Buffer.from(JSON.stringify(items));
  const lines = Buffer.concat([sumOf(json), json])
    .toString("base64")
    .replace(/.{1,64}/g, "$&\n");
  return `-----BEGIN ${labelOf(name)}-----\n${lines}-----END ${labelOf(name)}-----\n`;
}

/** Returns the items of all blocks with this name. @throws Error if a block is damaged. */
export function parseJsonBlocks(name: string, text: string): unknown[] {
  const label = labelOf(name);
  const damaged = (): Error => new Error(`its ${name} are damaged; copy the file again`);
  const blocks = [...text.matchAll(new RegExp(`-----BEGIN ${label}-----([^-]*)-----END ${label}-----`, "g"))];
  if (text.split(label).length !== 2 * blocks.length + 1) throw damaged();
  return blocks.flatMap(([, body = ""]) => {
    const bytes = Buffer.from(body, "base64");
    const json = bytes.subarray(sumBytes);
    if (!sumOf(json).equals(bytes.subarray(0, sumBytes))) throw damaged();
    return JSON.parse(json.toString()) as unknown[];
  });
}
