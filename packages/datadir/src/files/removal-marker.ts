/**
 * The file `member/ended` says that the cluster has removed the member of this directory. `quorate start` then runs no
 * member in it.
 */
import type { Disk, MemberId } from "@quorate/base";
import * as v from "valibot";
import {
  fromJsonValue,
  id64,
  type JsonSchema,
  maybe,
  memberId,
  object,
  strings,
  toJsonValue,
} from "../records/json.ts";
import { readCheckedJson, writeCheckedJson } from "./checked-json.ts";

/** The member that has run in a directory. */
export interface FormerMember {
  readonly clusterId: bigint;
  readonly id: MemberId;
}

export const formerMemberSchema: JsonSchema<FormerMember> = object({ clusterId: id64, id: memberId });

export interface RemovalMarker {
  readonly former: FormerMember;
  /** The peer URLs of the members that the removed member knew. `--peers` may not have them. */
  readonly seedPeers: readonly string[];
  /** The last handshake of its member, as JSON. A stored marker may lack it. */
  readonly handshake?: string | undefined;
  /** The name and peer URLs of the removed member. A stored marker may lack them. */
  readonly own?: { readonly name: string; readonly peerUrls: readonly string[] } | undefined;
}

const removalMarkerSchema: JsonSchema<RemovalMarker> = object({
  own: maybe(object({ name: v.string(), peerUrls: strings })),
  former: formerMemberSchema,
  seedPeers: strings,
  handshake: maybe(v.string()),
});

const removalMarkerIn = (dataDir: string): string => `${dataDir}/member/ended`;

export function readRemovalMarker(disk: Disk, dataDir: string): RemovalMarker | undefined {
  const json = readCheckedJson(disk, removalMarkerIn(dataDir));
  return json === undefined ? undefined : fromJsonValue(removalMarkerSchema, json);
}

export async function writeRemovalMarker(disk: Disk, dataDir: string, marker: RemovalMarker): Promise<void> {
  await writeCheckedJson(disk, removalMarkerIn(dataDir), true, () => toJsonValue(marker));
}
