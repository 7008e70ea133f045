/**
 * The file `member/ended` says that the cluster has gone on without this directory. `quorate start` then runs no member in
 * it, so given-up members never find their old quorum again.
 */
import type { Disk } from "@quorate/base";
import { readCheckedJson, writeCheckedJson } from "./checked-json.ts";
import { Fields, toJson } from "../asking/card.ts";
import { type FormerMember, readFormerMember } from "../asking/rejoin-messages.ts";

export interface EndedMark {
  readonly former: FormerMember;
  /** The peer URLs of the members that it knew. `--peers` may not have them. */
  readonly contacts: readonly string[];
}

const endedMarkIn = (dataDir: string): string => `${dataDir}/member/ended`;

export function readEndedMark(disk: Disk, dataDir: string): EndedMark | undefined {
  const json = readCheckedJson(disk, endedMarkIn(dataDir));
  if (json === undefined) return undefined;
  const fields = new Fields(json);
  return { former: fields.object("former", readFormerMember), contacts: fields.texts("contacts") };
}

export async function writeEndedMark(disk: Disk, dataDir: string, mark: EndedMark): Promise<void> {
  await writeCheckedJson(disk, endedMarkIn(dataDir), true, (): unknown => JSON.parse(toJson(mark)));
}
