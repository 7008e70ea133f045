import { JsonScanner, type MemberId, type Steps, toMemberId, utf8Decode } from "@quorate/base";

/** A member as shown by `/members`. */
export interface PeerMember {
  readonly id: MemberId;
  readonly peerUrls: readonly string[];
  readonly isLearner: boolean;
  /** Empty until the member has published its name. */
  readonly name: string;
  readonly clientUrls: readonly string[];
}

const stringsAndNumbers = /"(?:[^"\\]|\\.)*"|-?\d+(?:\.\d+)?(?:[eE][+-]?\d+)?/g;

/**
 * Parses JSON. Numbers become strings with the same digits, so that IDs keep all 64 bits.
 *
 * @throws SyntaxError if `text` is not JSON.
 */
function parseJsonExact(text: string): unknown {
  // Refuse invalid numbers, such as 01. In quotes, they would be valid.
  JSON.parse(text);
  return JSON.parse(text.replace(stringsAndNumbers, (token) => (token.startsWith('"') ? token : `"${token}"`)));
}

/**
 * Parses JSON like `parseJsonExact`, but marks the type: strings and names start with `s`, numbers with `n`.
 *
 * @throws SyntaxError if `text` is not JSON.
 */
export function parseJsonTagged(text: string): unknown {
  JSON.parse(text); // As above.
  const tagged = text.replace(stringsAndNumbers, (token) =>
    token.startsWith('"') ? `"s${token.slice(1)}` : `"n${token}"`,
  );
  return JSON.parse(tagged);
}

function stringsOf(value: unknown): string[] {
  return Array.isArray(value) ? value.filter((item): item is string => typeof item === "string") : [];
}

/** Each member is parsed at once. A megabyte could take 0.2 s. */
const memberBytesMax = 64 * 1024;
const membersMax = 1000;

/**
 * Parses the body of `/members`. As in etcd, `null` means no members.
 *
 * @throws SyntaxError if it is not an array of members, or exceeds a limit.
 */
export function* parseMembers(body: Uint8Array): Steps<PeerMember[]> {
  if (body.length < 100 && /^null[ \t\r\n]*$/.test(utf8Decode(body))) return [];
  const members: PeerMember[] = [];
  const json = new JsonScanner(body);
  yield* json.items(function* (item) {
    if (item.length > memberBytesMax) throw new SyntaxError("a member is too large");
    if (members.push(toMember(parseJsonExact(utf8Decode(item)))) > membersMax)
      throw new SyntaxError("too many members");
    yield;
  });
  json.expectEnd();
  return members;
}

function toMember(item: unknown): PeerMember {
  const fields = (typeof item === "object" && item !== null ? item : {}) as Record<string, unknown>;
  const id = fields["id"];
  // With the ID 0, a joining member would create a data directory with which it can never start.
  if (typeof id !== "string" || !/^(?=\d*[1-9])\d{1,20}$/.test(id)) throw new SyntaxError("a member has no id");
  return {
    id: toMemberId(BigInt(id)),
    peerUrls: stringsOf(fields["peerURLs"]),
    isLearner: fields["isLearner"] === true,
    name: typeof fields["name"] === "string" ? fields["name"] : "",
    clientUrls: stringsOf(fields["clientURLs"]),
  };
}
