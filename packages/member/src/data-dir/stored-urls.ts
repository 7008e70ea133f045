/** Finds the peer URLs of a stopped member in its directory. */
import { decodeMetadata } from "@quorate/api";
import { type MemberId, noMember } from "@quorate/base";
import { decodeConfChangeV2, decodeEntry, type Entry, EntryType } from "@quorate/raft";
import { type MemberRecord, Membership, toJointChange } from "@quorate/state";
import { readRecords, RecordType } from "@quorate/wal";
import { parseMembershipChange } from "../records/membership-entries.ts";
import { readOnlyTablesOf } from "./database.ts";
import { type OfflinePorts, openOffline } from "./offline.ts";

function memberIn({ type, index, data }: Entry): MemberRecord | undefined {
  if (type === EntryType.confChange) return parseMembershipChange(index, data).member?.record;
  const change = type === EntryType.confChangeV2 ? toJointChange(decodeConfChangeV2(data)) : undefined;
  return change?.kind === "learner" ? change.member : undefined;
}

/**
 * Returns the URLs in the database. A member that was killed just after it joined has them only in its log. The result is
 * empty if the member has not received its own addition.
 *
 * @throws the errors of the log and of the database, also if they are missing.
 */
export async function storedPeerUrls(dataDir: string, walDir: string, ports: OfflinePorts): Promise<readonly string[]> {
  let id: MemberId = noMember;
  let logged: readonly string[] = [];
  readRecords(ports.disk, walDir, ({ type, data }) => {
    if (type === RecordType.metadata) id = decodeMetadata(data).nodeId;
    const member = type === RecordType.entry ? memberIn(decodeEntry(data)) : undefined;
    if (member?.id === id && member.peerUrls.length > 0) logged = member.peerUrls;
  });
  const backend = await openOffline(`${dataDir}/member/snap/db`, true, ports);
  try {
    const membership = new Membership(readOnlyTablesOf(backend), 1);
    for (const steps = membership.load(); steps.next().done !== true; );
    return membership.get(id)?.peerUrls ?? logged;
  } finally {
    await backend.close();
  }
}
