/** Short texts and JSON from members and clients: paths, URLs, versions, lists of members. The first byte selects one. */
import { concatBytes, CorruptError, runAtOnce, toMemberId, utf8Decode, utf8Encode } from "@quorate/base";
import { EndpointError, parseEndpoint } from "@quorate/client";
import { hashRevisionOf, parseMembers, parseTarget, parseServerVersion, requestPath } from "@quorate/peer/testing";
import { addressText, parseAddress, withoutScheme } from "@quorate/proxy/testing";
import { checkedPeerUrls } from "@quorate/datadir";
import { decodeV2Store, encodeV2Store, encodeMemberJson, parseMemberJson, parseRaftRequest } from "@quorate/state";
import { ProtoError } from "@quorate/api";
import { mutatedJson } from "../engine/json.ts";
import { Difference, expectSame, refusalOr, type Target } from "../engine/target.ts";

const isJson = (text: string): boolean => {
  try {
    JSON.parse(text);
    return true;
  } catch {
    return false;
  }
};

/** The parser changes the text before it calls `JSON.parse`. It must still refuse what is not JSON. */
function parseRevision(text: string): void {
  if (hashRevisionOf(text) !== undefined && !isJson(text)) {
    throw new Difference(`accepted as JSON: ${JSON.stringify(text)}`);
  }
}

/** The list is divided by a scanner, and not by `JSON.parse`. It must still be refused if it is not JSON. */
function parseList(text: string): void {
  const list = refusalOr([SyntaxError], () => runAtOnce(parseMembers(utf8Encode(text))));
  if (typeof list !== "string" && !isJson(text)) throw new Difference(`accepted as JSON: ${JSON.stringify(text)}`);
}

/** A member with accepted URLs must be the same after it was stored. */
function storeUrls(text: string): void {
  const peerUrls = checkedPeerUrls(text.split(","));
  if (peerUrls === undefined) return;
  const member = { id: toMemberId(1n), peerUrls, isLearner: true, name: "", clientUrls: [] };
  const stored = encodeV2Store({ list: () => [member], removed: () => [], clusterVersion: "" });
  expectSame(decodeV2Store(stored)?.members, [member], "a snapshot has changed a member");
  expectSame(parseMemberJson(utf8Encode(encodeMemberJson(member))).record, member, "the database has changed a member");
}

const members = '[{"id":18446744073709551615,"peerURLs":["http://a:1"],"name":"n","clientURLs":[],"isLearner":true}]';
const v2Store =
  '{"Root":{"Children":{"0":{"Children":{"version":{"Value":"3.5.0"},"removed_members":{"Children":{"b2":{}}},' +
  '"members":{"Children":{"a1":{"Children":{"raftAttributes":' +
  '{"Value":"{\\"peerURLs\\":[\\"http://a:1\\"]}"},"attributes":{"Value":"{\\"name\\":\\"n\\"}"}}}}}}}}}}';

const parsers: readonly (readonly [seed: string, parse: (text: string) => void])[] = [
  ["/raft/stream/message/a%2Fb?x=1", (text) => void requestPath(text)],
  ["https://[::1]:2380", (text) => void parseTarget(text)],
  ["3.6.0-rc.1+build", (text) => void parseServerVersion(text)],
  ['{"revision":12}', parseRevision],
  [members, parseList],
  [members.slice(1, -1), (text) => void refusalOr([SyntaxError], () => parseMemberJson(utf8Encode(text)))],
  [v2Store, (text) => void refusalOr([SyntaxError], () => decodeV2Store(utf8Encode(text)))],
  ['{"Method":"PUT","Path":"/0/members/a1/attributes","Val":"{}","ID":7}', (text) => parseEntry(utf8Encode(text))],
  [
    "https://etcd.example:2379/path",
    (text) => void refusalOr([EndpointError], () => parseEndpoint(withoutScheme(text))),
  ],
  ["[::1]:2379", parseAddressTwice],
  ["http://[::1]:1,unix://u@a%25:2/b%20", storeUrls],
];

function parseEntry(data: Uint8Array): void {
  refusalOr([ProtoError, SyntaxError, CorruptError], () => parseRaftRequest(data));
}

function parseAddressTwice(text: string): void {
  const address = parseAddress(text);
  if (address === undefined) return;
  const again = parseAddress(addressText(address));
  if (again === undefined) throw new Difference(`${JSON.stringify(text)} has an address that cannot be parsed again`);
}

export const texts: Target = {
  name: "texts",
  words: ["%2f", "://", "\\u0000", "null", "e1", "-0", "[", "{", '"id":', "]", "}", "01"],
  seeds: () => parsers.map(([seed], at) => Uint8Array.of(at, ...utf8Encode(seed))),
  mutate: (input, random) =>
    concatBytes([input.subarray(0, 1), utf8Encode(mutatedJson(utf8Decode(input.subarray(1, 4096)), random))]),
  run: (input) => parsers[(input[0] ?? 0) % parsers.length]?.[1](utf8Decode(input.subarray(1))),
};
