import { generateHybridIdentity, generateX25519Identity, identityToRecipient } from "age-encryption";
import { expect, test } from "vitest";
import { decrypterOf, encrypterOf, pack, unpack } from "./packing.ts";

test.each([
  ["classic", generateX25519Identity],
  ["post-quantum", generateHybridIdentity],
])("a segment for two %s keys can be read with the second one", async (_, generate) => {
  const identities = [await generate(), await generate()];
  const encrypter = await encrypterOf(await Promise.all(identities.map(identityToRecipient)));
  const chunks = unpack(pack([Buffer.from("text")], encrypter), await decrypterOf(identities[1]));
  expect(Buffer.concat(await Array.fromAsync(chunks)).toString()).toBe("text");
});

test("a mix of post-quantum and classic keys is refused before anything is encrypted", async () => {
  const identities = [await generateHybridIdentity(), await generateX25519Identity()];
  await expect(encrypterOf(await Promise.all(identities.map(identityToRecipient)))).rejects.toThrow(
    "mixes post-quantum",
  );
});
