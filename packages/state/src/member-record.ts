import { type MemberId, toMemberId, utf8Decode, utf8Encode } from "@quorate/base";

/** A member of the cluster. It counts as started if its name is not empty. */
export interface MemberRecord {
  readonly id: MemberId;
  /** Sorted. */
  readonly peerUrls: readonly string[];
  readonly isLearner: boolean;
  /** Empty until the member has published its attributes. */
  readonly name: string;
  readonly clientUrls: readonly string[];
}

/**
 * Encodes a member as JSON for the `members` bucket, `GET /members` and log entries. The fields have etcd's order, and
 * the ID is a number with up to 64 bits.
 */
export function encodeMemberJson(member: MemberRecord): string {
  const parts = [`"id":${member.id}`, `"peerURLs":${urlsJson(member.peerUrls)}`];
  if (member.isLearner) parts.push('"isLearner":true');
  if (member.name !== "") parts.push(`"name":${goString(member.name)}`);
  if (member.clientUrls.length > 0) parts.push(`"clientURLs":${urlsJson(member.clientUrls)}`);
  return `{${parts.join(",")}}`;
}

const urlsJson = (urls: readonly string[]): string => `[${urls.map(goString).join(",")}]`;

/** Encodes a JSON string like Go, which also escapes `<`, `>`, `&` and the line separators U+2028 and U+2029. */
export function goString(text: string): string {
  return JSON.stringify(text).replace(
    /[<>&\u2028\u2029]/g,
    (symbol) => `\\u${symbol.charCodeAt(0).toString(16).padStart(4, "0")}`,
  );
}

/** The decoded JSON of a log entry that changes members, or of a row in the `members` bucket. */
export interface ParsedMember {
  readonly record: MemberRecord;
  readonly isPromote: boolean;
  readonly marks?: ChangeMarks;
}

/** What Quorate adds to the JSON of an entry that changes members. etcd ignores it. */
export interface ChangeMarks {
  /** The added learner is a pending voter. */
  readonly isPending?: boolean;
  /** The added learner is a spare. */
  readonly isSpare?: boolean;
  /** The leader has converted the request for a learner into a joint entry. */
  readonly isRequested?: boolean;
  /** All members judge the addition of a learner by this `--max-learners`, and not by their own. */
  readonly learnersMax?: number;
  /** A checksum of the members for which an update was judged. */
  readonly judgedFor?: number;
  /** For the history: who has asked for the change, and when, in Unix time. */
  readonly by?: string;
  readonly atMs?: number;
  /** The change is a step of an operation, which has its own record in the history. */
  readonly isStep?: boolean;
  /** See `joint-change.ts`. */
  readonly requestId?: string;
  readonly isForced?: boolean;
}

/**
 * Decodes the JSON of a member. Reads the ID from the text, because `JSON.parse` would round it.
 *
 * @throws SyntaxError if `bytes` is not a JSON object.
 */
export function parseMemberJson(bytes: Uint8Array): ParsedMember {
  const text = utf8Decode(bytes);
  const id = /"id"\s*:\s*(\d{1,20})/.exec(text);
  const value: unknown = JSON.parse(text);
  if (typeof value !== "object" || value === null || Array.isArray(value)) {
    throw new SyntaxError("a member must be a JSON object");
  }
  const fields = value as Record<string, unknown>;
  const marks = fields["quorate"];
  return {
    record: {
      id: toMemberId(id === null ? 0n : BigInt(id[1] as string)),
      peerUrls: strings(fields["peerURLs"]).sort(),
      isLearner: fields["isLearner"] === true,
      name: typeof fields["name"] === "string" ? fields["name"] : "",
      clientUrls: strings(fields["clientURLs"]),
    },
    isPromote: fields["isPromote"] === true,
    ...(typeof marks === "object" && marks !== null && { marks }),
  };
}

function strings(value: unknown): string[] {
  return Array.isArray(value) ? value.filter((item): item is string => typeof item === "string") : [];
}

/** Encodes the JSON of a log entry that adds or updates `member`, or that promotes it. */
export function changeContext(member: MemberRecord, promote = false): Uint8Array {
  if (promote) return utf8Encode(`{"id":${member.id},"peerURLs":null,"isPromote":true}`);
  return utf8Encode(encodeMemberJson(member));
}

/** Adds marks to the result of `changeContext`, or to the empty context of a removal. */
export function withMarks(context: Uint8Array, marks: ChangeMarks): Uint8Array {
  const start = context.length === 0 ? "{" : `${utf8Decode(context).slice(0, -1)},`;
  return utf8Encode(`${start}"quorate":${JSON.stringify(marks)}}`);
}

/** Returns the marks in the context of a change. Entries of etcd have none. */
export function marksIn(context: Uint8Array): ChangeMarks {
  try {
    return parseMemberJson(context).marks ?? {};
  } catch {
    return {};
  }
}
