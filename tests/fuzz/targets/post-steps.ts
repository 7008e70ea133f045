/** The inputs of the target `posts`: steps with messages whose numbers fit the state of the member. */
import { concatBytes, CorruptError, type MemberId, type SeededRandom, toMemberId, utf8Encode } from "@quorate/base";
import type { Member } from "@quorate/member";
import { messageWith } from "@quorate/peer/testing";
import {
  decodeConfChange,
  decodeMessage,
  encodeConfChange,
  encodeMessage,
  type Entry,
  EntryType,
  type Message,
  MessageType,
  newEntry,
  type Snapshot,
} from "@quorate/raft";
import { encodeRaftRequest, RequestKind } from "@quorate/state";
import { pick } from "../engine/mutate.ts";
import { wrapped } from "../engine/protobuf.ts";
import { randomMessage, typeOf } from "../engine/schema.ts";
import { changeSteps, encodeSteps, step, stepsOf } from "../engine/steps.ts";
import { refusalOr } from "../engine/target.ts";

export const Kind = { post: 0, upload: 1, put: 2, wait: 3, restart: 4 } as const;
export const kinds: number = Object.keys(Kind).length;

const stranger = toMemberId(9n);
/** Stands for the ID of the member. */
const own = toMemberId(1n);
/** Numbers below 64 are relative to the state of the member. This one means the same number. */
const same = 32;
const near = (value: number, base: number): number => (value < 2 * same ? Math.max(0, base + value - same) : value);

/** Returns the message of a step. Undefined if it is malformed. */
export function messageFor(member: Member, data: Uint8Array): Message | undefined {
  const message = refusalOr([CorruptError], () => decodeMessage(data));
  if (typeof message === "string") return undefined;
  const { id: to, term, committed } = member;
  const toId = (id: MemberId): MemberId => (id === own ? to : id);
  const toEntry = ({ type, term: at, index, data: content }: Entry): Entry =>
    newEntry(type, near(at, term), near(index, committed), type === EntryType.confChange ? toChange(content) : content);
  const toChange = (content: Uint8Array): Uint8Array => {
    const change = refusalOr([CorruptError], () => decodeConfChange(content));
    return typeof change === "string" ? content : encodeConfChange({ ...change, nodeId: toId(change.nodeId) });
  };
  const toSnapshot = ({ data: content, metadata }: Snapshot): Snapshot => {
    const { voters, learners } = metadata.confState;
    const confState = { ...metadata.confState, voters: voters.map(toId), learners: learners.map(toId) };
    const at = { index: near(metadata.index, committed), term: near(metadata.term, term) };
    return { data: content, metadata: { confState, ...at } };
  };
  return {
    ...message,
    from: toId(message.from),
    to,
    term: near(message.term, term),
    logTerm: near(message.logTerm, term),
    index: near(message.index, committed),
    commit: near(message.commit, committed),
    entries: message.entries.map(toEntry),
    snapshot: message.snapshot && toSnapshot(message.snapshot),
  };
}

const header = { origin: 1, serial: 5, username: "", authRevision: 0 };
const request = (kind: number, ...fields: readonly Uint8Array[]): Uint8Array =>
  encodeRaftRequest(kind, concatBytes(fields), header);
const text = (field: number, value: string): Uint8Array => wrapped(field * 8 + 2, utf8Encode(value));
const number = (field: number, value: number): Uint8Array => Uint8Array.of(field * 8, value);

const put = concatBytes([text(1, "a"), text(2, "1"), number(3, 7)]);
const requests: readonly Uint8Array[] = [
  request(RequestKind.leaseGrant, number(1, 7), number(2, 60)),
  request(RequestKind.put, put),
  request(RequestKind.txn, wrapped(18, wrapped(18, put))),
  request(RequestKind.deleteRange, text(1, "a")),
  request(RequestKind.compaction, number(1, 2)),
  request(RequestKind.leaseRevoke, number(1, 7)),
  request(RequestKind.alarm, number(1, 1), number(2, 9), number(3, 1)),
  request(RequestKind.clusterVersionSet, text(1, "3.6.0")),
  request(RequestKind.clusterMemberAttrSet, number(1, 9), wrapped(18, text(1, "m9"))),
  request(RequestKind.downgradeInfoSet, number(1, 1), text(2, "3.5.0")),
];
const json = utf8Encode('{"id":9,"peerURLs":["http://a:1"]}');
const changes: readonly Uint8Array[] = [
  encodeConfChange({ id: 5n, type: 0, nodeId: stranger, context: json }),
  encodeConfChange({ id: 6n, type: 1, nodeId: stranger, context: new Uint8Array(0) }),
  encodeConfChange({ id: 7n, type: 1, nodeId: own, context: new Uint8Array(0) }),
];

/** An append of a new leader in which all entries are committed. */
function append(type: EntryType, contents: readonly Uint8Array[]): Uint8Array {
  const entries = contents.map((data, i) => newEntry(type, same + 1, same + 1 + i, data));
  const at = { term: same + 1, logTerm: same, index: same, commit: same + entries.length };
  return encodeMessage(messageWith({ type: MessageType.app, from: stranger, to: own, ...at, entries }));
}

const confState = { voters: [own], learners: [], votersOutgoing: [], learnersNext: [], autoLeave: false };
const snapshot = encodeMessage(
  messageWith({
    type: MessageType.snap,
    from: stranger,
    to: own,
    term: same + 1,
    snapshot: { data: new Uint8Array(0), metadata: { confState, index: same + 5, term: same } },
  }),
);

const wait = step(Kind.wait, Uint8Array.of(10));

/** Returns an entry with any request that etcd's log can have. Most of them are requests for keys and leases. */
function randomRequest(random: SeededRandom): Uint8Array {
  const all = typeOf("InternalRaftRequest").fieldsArray.filter(({ resolvedType }) => resolvedType !== null);
  const { id, resolvedType } = pick(random.below(8) === 0 ? all : all.filter((field) => field.id < 100), random);
  return request(id, randomMessage(typeOf(resolvedType?.name ?? ""), random));
}

/** Changes a step, or inserts an append with new requests. */
export function changePosts(input: Uint8Array, random: SeededRandom): Uint8Array {
  if (random.below(2) === 0) return changeSteps(input, random, kinds);
  const steps = stepsOf(input, kinds);
  const contents = Array.from({ length: 1 + random.below(6) }, () => randomRequest(random));
  const post = { kind: Kind.post, data: append(EntryType.normal, contents) };
  return encodeSteps(steps.toSpliced(random.below(steps.length + 1), 0, post, ...stepsOf(wait, kinds)));
}

export const postSeeds = (): Uint8Array[] => [
  concatBytes([step(Kind.post, append(EntryType.normal, requests)), wait, step(Kind.put), step(Kind.restart)]),
  concatBytes([step(Kind.put), step(Kind.post, append(EntryType.confChange, changes)), wait, step(Kind.restart)]),
  concatBytes([step(Kind.put), wait, step(Kind.upload, snapshot), wait, step(Kind.put)]),
  ...Object.values(MessageType).map((type) => {
    const entries = requests.slice(0, 2).map((data) => newEntry(EntryType.normal, 0, 0, data));
    const message = messageWith({ type, from: stranger, to: own, term: same + 1, index: same, entries });
    return concatBytes([step(Kind.post, encodeMessage(message)), wait]);
  }),
];
