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

const tokenKey = "age1tag1q09gsq8rqvwpa3ycjmxe49p76rv5j9jj9hu3jdxajycclv84gadvut0j9hn";
const pluginLine = "AGE-PLUGIN-YUBIKEY-1QQQQQQ";

test("the key of a hardware token is refused alone, and so is the line of its plugin", async () => {
  await expect(encrypterOf([tokenKey, tokenKey])).rejects.toThrow("only keys of hardware tokens");
  await expect(decrypterOf(`# token\n${pluginLine}\n`)).rejects.toThrow("only keys of plugins");
});

test("a segment for a hardware token and an ordinary key can be read with a file that has both", async () => {
  const identity = await generateX25519Identity();
  const encrypter = await encrypterOf([tokenKey, await identityToRecipient(identity)]);
  const decrypter = await decrypterOf([pluginLine, identity, pluginLine].join("\n"));
  const chunks = unpack(pack([Buffer.from("text")], encrypter), decrypter);
  expect(Buffer.concat(await Array.fromAsync(chunks)).toString()).toBe("text");
});
