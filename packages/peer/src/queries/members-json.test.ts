import { runAtOnce, utf8Encode } from "@quorate/base";
import { expect, test } from "vitest";
import { parseMembers, type PeerMember } from "./members-json.ts";

const parse = (text: string): PeerMember[] => runAtOnce(parseMembers(utf8Encode(text)));

test("the members of a cluster keep all 64 bits of their IDs, and only valid JSON is accepted", () => {
  const list = (id: string): string => `[{"id":${id},"peerURLs":["http://a:1"]}]`;
  expect(parse(list("18446744073709551615"))[0]?.id).toBe(18446744073709551615n);
  expect(parse("null")).toEqual([]);
  for (const text of [list("08446744073709551615"), list("1e3"), list('"x"'), "{}", "[", ""]) {
    expect(() => parse(text), text).toThrow(SyntaxError);
  }
});

test("a list with a member whose ID is 0 or missing is refused", () => {
  const list = (id: string): string => `[{"id":${id},"peerURLs":["http://m1:2380"]}]`;
  expect(parse(list("10")).map(({ id }) => id)).toEqual([10n]);
  for (const id of ["0", "null", '""', "-1"]) expect(() => parse(list(id)), id).toThrow("a member has no id");
});

test("a long list of members is parsed in one part for each member, and can have 1,000 members", () => {
  const list = (count: number): string => `[${Array.from({ length: count }, () => '{"id":1}').join(",")}]`;
  expect([...parseMembers(utf8Encode(list(1000)))]).toHaveLength(1000);
  expect(() => parse(list(1001))).toThrow("too many members");
});
