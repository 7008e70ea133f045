/**
 * Names the members and the entries, and computes the voters of a log without the core's code.
 *
 * ```
 *   add m2                       makes m2 a voter; so do `demote` for a learner, and `remove`
 *   add m4, remove m3            enters a joint configuration, which the core leaves automatically
 *   jointly add m4, demote m3    enters one that lasts until the change `exit`, as Quorate's members do
 * ```
 */
import { compareIds, type MemberId, utf8Decode, utf8Encode } from "@quorate/base";
import {
  type ConfChange,
  ConfChangeTransition,
  ConfChangeType,
  type ConfChangeSingle,
  type ConfChangeV2,
  type ConfState,
  decodeConfChange,
  decodeConfChangeV2,
  type Entry,
  EntryType,
} from "@quorate/raft";

export const idAtPosition = (position: number): MemberId => BigInt(position + 1) as MemberId;
export const positionOfId = (id: MemberId): number => Number(id) - 1;

const editTypes: Readonly<Record<string, ConfChangeType>> = {
  add: ConfChangeType.addNode,
  demote: ConfChangeType.addLearnerNode,
  remove: ConfChangeType.removeNode,
};

export function editsIn(text: string): ConfChangeSingle[] {
  return [...text.matchAll(/(\w+) m(\d)/g)].map(([, verb = "", number]) => {
    const type = editTypes[verb];
    if (type === undefined) throw new RangeError(`the change "${text}" has the unknown word "${verb}"`);
    return { type, nodeId: idAtPosition(Number(number) - 1) };
  });
}

/** Returns the change with this text, which travels as its context. */
export function changeNamed(text: string): ConfChange | ConfChangeV2 {
  const changes = editsIn(text);
  const context = utf8Encode(text);
  if (text.startsWith("jointly")) return { transition: ConfChangeTransition.jointExplicit, changes, context };
  const [edit] = changes;
  if (edit !== undefined && changes.length === 1) return { id: 0n, ...edit, context };
  return { transition: ConfChangeTransition.auto, changes, context };
}

export const changeOfEntry = ({ type, data }: Entry): ConfChange | ConfChangeV2 =>
  type === EntryType.confChange ? decodeConfChange(data) : decodeConfChangeV2(data);

export const putData: Uint8Array = utf8Encode("put");
export const automaticExit = "automatic exit";

/** Returns `put`, `empty`, `automatic exit`, or the text of a change. */
export function contentOf(entry: Entry): string {
  if (entry.type === EntryType.normal) return utf8Decode(entry.data) || "empty";
  return utf8Decode(changeOfEntry(entry).context) || automaticExit;
}

export type Voters = Pick<ConfState, "voters" | "votersOutgoing">;

/** Returns the voters after an entry with this content. */
export function votersAfterEntry(before: Voters, content: string): Voters {
  if (content.endsWith("exit")) return { voters: before.voters, votersOutgoing: [] };
  const edits = editsIn(content);
  if (edits.length === 0) return before;
  const voters = new Set(before.voters);
  for (const { type, nodeId } of edits) {
    if (type === ConfChangeType.addNode) voters.add(nodeId);
    else voters.delete(nodeId);
  }
  const isJoint = edits.length > 1 || content.startsWith("jointly");
  return { voters: [...voters].sort(compareIds), votersOutgoing: isJoint ? before.voters : [] };
}

export function votersText({ voters, votersOutgoing }: Voters): string {
  const halves = [votersOutgoing, voters].filter((half) => half.length > 0);
  return halves.map((half) => half.map((id) => `m${id}`).join(" ")).join(" and ");
}
