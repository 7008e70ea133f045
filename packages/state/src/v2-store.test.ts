import { runAtOnce, utf8Encode } from "@quorate/base";
import { expect, onTestFinished, test, vi } from "vitest";
import { scaled } from "../../../tests/support/scale.ts";
import { decodeV2Store, decodeV2StoreInParts } from "./v2-store.ts";

test("a snapshot with very many tiny objects is decoded without parsing them", () => {
  const id = '"1":{"Children":{"raftAttributes":{"Value":"{\\"peerURLs\\":[\\"http://a:1\\"]}"}}}';
  const objects = `[${"{},".repeat(scaled(100_000, 5_000_000))}{}]`;
  const data = utf8Encode(
    `{"Root":{"Path":"/","Children":{"1":{"Children":${objects}},"0":{"Children":{"members":{"Children":{${id}}}}}}}}`,
  );
  const parse = vi.spyOn(JSON, "parse");
  onTestFinished(() => parse.mockRestore());
  expect(decodeV2Store(data)?.members).toMatchObject([{ id: 1n, peerUrls: ["http://a:1"] }]);
  expect(parse).toHaveBeenCalled();
  expect(parse.mock.calls.reduce((sum, [text]) => sum + text.length, 0)).toBeLessThan(1000);
  const large = utf8Encode(`{"Root":{"Children":{"0":{"Children":{"members":{"Children":{"1":${objects}}}}}}}}`);
  const limits = { membersMax: 10, namesMax: 100, nodeBytesMax: 128 * 1024 };
  expect(() => runAtOnce(decodeV2StoreInParts(large, limits))).toThrow("too large");
});
