import { gunzipSync } from "node:zlib";
import { encodeKeyValue } from "@quorate/api";
import { generateX25519Identity, identityToRecipient } from "age-encryption";
import { expect, test } from "vitest";
import { concatChunks } from "../stores/store.ts";
import { encodeChanges } from "./events.ts";
import { jumpMark, Marks, plainMarks } from "./marks.ts";
import { decrypterOf, encrypterOf, pack, unpack } from "./packing.ts";

const [own, other] = ["own", "other"].map((secret) => new Marks(Buffer.from(secret)));
const writers = { own, other, plain: plainMarks };

const rowOf = (key, value, version = 1) =>
  encodeKeyValue({ key: Buffer.from(key), value: Buffer.from(value), createRevision: 5, modRevision: 7, version });
const changesOf = (row) => encodeChanges([{ isDeletion: false, row }]);
const rows = {
  "the written row": rowOf("door/pin", "4711"),
  "another value": rowOf("door/pin", "a longer one"),
  "another key": rowOf("window", "4711"),
  "another version": rowOf("door/pin", "4711", 2),
};

test.each([
  ["own", "the written row", "same"],
  ["own", "another value", "different"],
  ["own", "another key", "different"],
  ["plain", "the written row", "same"],
  ["plain", "another value", "different"],
  ["other", "the written row", "alike"],
  ["other", "another value", "alike"],
  ["other", "another key", "alike"],
  ["other", "another version", "different"],
])("a checksum with the secret '%s' and %s are %s", (name, guess, likeness) => {
  const [writer, written] = [writers[name], rows["the written row"]];
  expect(own.compare(writer.of(7, changesOf(written)), 7, changesOf(rows[guess]))).toBe(likeness);
  expect(own.compareRow(writer.ofRow("7.0", written), writer.secretId, "7.0", rows[guess])).toBe(likeness);
});

test("two deletions of one key have different marks, and a jump has the mark that every agent knows", () => {
  const deletion = encodeChanges([{ isDeletion: true, row: encodeKeyValue({ key: Buffer.from("k") }) }]);
  expect(own.of(7, deletion)).not.toBe(own.of(8, deletion));
  expect(own.of(7, changesOf(new Uint8Array()))).toBe(jumpMark);
});

test("small encrypted segments have one size, and gunzip ignores the padding", async () => {
  const identity = await generateX25519Identity();
  const encrypter = await encrypterOf([await identityToRecipient(identity)]);
  const decrypter = await decrypterOf(identity);
  const sizes = [];
  for (const bytes of [1, 4, 5, 900, 1000, 65_500]) {
    const content = Buffer.from(crypto.getRandomValues(new Uint8Array(bytes)));
    const stored = await concatChunks(pack([content], encrypter));
    sizes.push(stored.length);
    expect(content.equals(await concatChunks(unpack([stored], decrypter)))).toBe(true);
    expect(content.equals(gunzipSync(await decrypter.decrypt(stored)))).toBe(true);
  }
  expect(sizes.slice(0, 5).map((size) => size - sizes[0])).toEqual([0, 0, 0, 0, 1024]);
});
