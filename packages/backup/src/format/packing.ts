/** A stored segment is gzip, and optionally age around that. So `age -d | gunzip` reads it too. */
import { pipeline, type Transform } from "node:stream";
import { ReadableStream } from "node:stream/web";
import { createGunzip, createGzip } from "node:zlib";
import { cleanSetting } from "@quorate/base";
import type { Decrypter, Encrypter } from "age-encryption";
import { BackupError } from "../errors.ts";
import type { Chunks } from "../stores/store.ts";

/** @throws BackupError. It does not repeat the key, which may be a secret one. */
export async function encrypterOf(recipients: readonly string[]): Promise<Encrypter> {
  const encrypter = new (await import("../backup-libraries.ts")).Encrypter();
  try {
    for (const recipient of recipients) encrypter.addRecipient(recipient);
  } catch {
    throw new BackupError(
      "--encrypt-to is not a public key of age",
      "Such a key begins with age1. `age-keygen -y FILE` prints it for the file with the secret key.",
    );
  }
  // The library would refuse this only when it encrypts the first segment.
  if (new Set(recipients.map((recipient) => /^age1(tag)?pq1/.test(recipient))).size > 1)
    throw new BackupError(
      "--encrypt-to mixes post-quantum keys and classic keys",
      "A classic key would undo the protection of the others. Give only keys of one kind.",
    );
  // The secret keys of these stay in a hardware token, which only a plugin of age can use.
  if (recipients.every((recipient) => /^age1tag(pq)?1/.test(recipient)))
    throw new BackupError(
      "--encrypt-to has only keys of hardware tokens, and no restore can decrypt with those",
      "Add the public key of a file from `age-keygen`, and keep that file in a safe place.",
    );
  return encrypter;
}

/** @param identities the text that age-keygen writes. Lines of plugins are ignored. @throws BackupError */
export async function decrypterOf(identities: string): Promise<Decrypter> {
  const decrypter = new (await import("../backup-libraries.ts")).Decrypter();
  const lines = identities.split(/[\r\n]/).map(cleanSetting);
  const [first = "", ...more] = lines.filter((line) => line.startsWith("AGE-") && !line.startsWith("AGE-PLUGIN-"));
  try {
    for (const key of [first, ...more]) decrypter.addIdentity(key);
    return decrypter;
  } catch {
    throw new BackupError(
      first === "" && lines.some((line) => line.startsWith("AGE-PLUGIN-"))
        ? "the file of --identity has only keys of plugins, which this command cannot run"
        : "the file of --identity has no valid secret key of age",
      "Name the file that age-keygen has written. It has a line that begins with AGE-SECRET-KEY-.",
    );
  }
}

/** Errors of both reach the reader of the result. */
const through = (chunks: Chunks, transform: Transform): AsyncIterable<Uint8Array> =>
  pipeline(chunks, transform, () => undefined);

/** A gzip member without content: its header, the length of an extra field, that field, and its end. */
const emptyMember = {
  head: Buffer.from("1f8b08040000000000ff", "hex"),
  end: Buffer.from("03000000000000000000", "hex"),
};
const emptyMemberBytes = emptyMember.head.length + 2 + emptyMember.end.length;
const paddingStep = { min: 1024, max: 65_536 } as const;

/**
 * Rounds the size up, to 1 KiB or by about an eighth, with a member that gunzip reads as nothing. The size of a segment
 * with one write would otherwise tell `true` from `false`.
 */
async function* padded(compressed: Chunks): AsyncGenerator<Uint8Array, void> {
  let bytes = emptyMemberBytes;
  for await (const chunk of compressed) {
    bytes += chunk.length;
    yield chunk;
  }
  const step = Math.min(Math.max(paddingStep.min, 2 ** (Math.floor(Math.log2(bytes)) - 3)), paddingStep.max);
  const extra = Buffer.alloc(2 + Math.ceil(bytes / step) * step - bytes);
  extra.writeUInt16LE(extra.length - 2);
  yield Buffer.concat([emptyMember.head, extra, emptyMember.end]);
}

export async function* pack(content: Chunks, encrypter: Encrypter | undefined): AsyncGenerator<Uint8Array, void> {
  const compressed = through(content, createGzip({ level: 1, chunkSize: 64 * 1024 }));
  yield* encrypter === undefined ? compressed : await encrypter.encrypt(ReadableStream.from(padded(compressed)));
}

export async function* unpack(stored: Chunks, decrypter: Decrypter | undefined): AsyncGenerator<Uint8Array, void> {
  const compressed = decrypter === undefined ? stored : await decrypter.decrypt(ReadableStream.from(stored));
  // With room for several chunks, zlib's thread continues while the reader hashes and writes.
  const sizes = { chunkSize: 1024 * 1024, highWaterMark: 4 * 1024 * 1024 };
  yield* through(compressed, createGunzip(sizes));
}
