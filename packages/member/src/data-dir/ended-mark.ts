/**
 * The file `member/ended` says that the cluster has removed the member of this directory. `quorate start` then runs no
 * member in it.
 */
import type { Disk, MemberId } from "@quorate/base";
import { Fields, toJson } from "../records/json.ts";
import { readCheckedJson, writeCheckedJson } from "./checked-json.ts";

/** The member that has run in a directory. */
export interface FormerMember {
  readonly clusterId: bigint;
  readonly id: MemberId;
}

export const readFormerMember = (f: Fields): FormerMember => ({ clusterId: f.id("clusterId"), id: f.id("id") });

export interface EndedMark {
  readonly former: FormerMember;
  /** The peer URLs of the members that it knew. `--peers` may not have them. */
  readonly seedPeers: readonly string[];
  /** The last card of its member, as JSON. Earlier releases have not stored it. */
  readonly handshake?: string | undefined;
  /** Missing in the marks of earlier releases. */
  readonly own?: { readonly name: string; readonly peerUrls: readonly string[] } | undefined;
}

const endedMarkIn = (dataDir: string): string => `${dataDir}/member/ended`;

export function readEndedMark(disk: Disk, dataDir: string): EndedMark | undefined {
  const json = readCheckedJson(disk, endedMarkIn(dataDir));
  if (json === undefined) return undefined;
  const fields = new Fields(json);
  const own = fields.optional("own", (f) => ({ name: f.text("name"), peerUrls: f.texts("peerUrls") }));
  return {
    own,
    former: fields.object("former", readFormerMember),
    seedPeers: fields.texts("contacts"),
    handshake: fields.has("card") ? fields.text("card") : undefined,
  };
}

export async function writeEndedMark(disk: Disk, dataDir: string, mark: EndedMark): Promise<void> {
  await writeCheckedJson(disk, endedMarkIn(dataDir), true, (): unknown => JSON.parse(toJson(mark)));
}
