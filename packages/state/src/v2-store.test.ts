import { runAtOnce, utf8Encode } from "@quorate/base";
import { expect, test } from "vitest";
import { decodeV2Store, decodeV2StoreInParts } from "./v2-store.ts";

test("a snapshot with millions of tiny objects is decoded quickly (X15)", () => {
  const id = '"1":{"Children":{"raftAttributes":{"Value":"{\\"peerURLs\\":[\\"http://a:1\\"]}"}}}';
  const objects = `[${"{},".repeat(5_000_000)}{}]`;
  const data = utf8Encode(
    `{"Root":{"Path":"/","Children":{"1":{"Children":${objects}},"0":{"Children":{"members":{"Children":{${id}}}}}}}}`,
  );
  const startedMs = performance.now();
  expect(decodeV2Store(data)?.members).toMatchObject([{ id: 1n, peerUrls: ["http://a:1"] }]);
  expect(performance.now() - startedMs).toBeLessThan(1000);
  const large = utf8Encode(`{"Root":{"Children":{"0":{"Children":{"members":{"Children":{"1":${objects}}}}}}}}`);
  const limits = { membersMax: 10, namesMax: 100, nodeBytesMax: 128 * 1024 };
  expect(() => runAtOnce(decodeV2StoreInParts(large, limits))).toThrow("too large");
});
