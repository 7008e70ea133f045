/**
 * The entries with which `quorate recover` continues a cluster from this member:
 *
 * ```
 *   … old entries │ jump │ removals of the lost │ the other surviving voters become pending voters
 * ```
 *
 * So this member elects itself at once, and does not wait until the others have received the raised database. They keep
 * their IDs, and get their votes back when they have caught up. If a trusted copy completes the quorum, there is only the jump.
 * If no voter has survived, the standbys become pending voters too.
 */
import { hexId, invariant, type MemberId, noMember } from "@quorate/base";
import { memberKey, type MemberRecord, type ExtensionRow, pendingKind, type StateMachine } from "@quorate/state";
import {
  BootError,
  dropsRow,
  finalMembership,
  forcedKey,
  isStandby,
  jumpEntry,
  largestOdd,
  type OpenedLog,
  pinRow,
  recoveryRow,
  replacingKey,
  revisionFloorKey,
  settingsOf,
  spread,
  zoneOf,
} from "@quorate/datadir";
import type { MemberPorts, RecoverySettings } from "@quorate/member";
import { appendCommitted, changesFor, jointEntry } from "./forced-cluster.ts";

/** Returns the standbys that vote next to `self`, so that the site which is left has an odd number of voters. */
function votingStandbys(stateMachine: StateMachine, self: MemberRecord, others: readonly MemberRecord[]): MemberId[] {
  if ([self, ...others].some(({ isLearner }) => !isLearner)) return [];
  const withZone = ({ id }: MemberRecord): { id: MemberId; zone: string } => ({ id, zone: zoneOf(stateMachine, id) });
  const standbys = others.filter(({ id }) => isStandby(stateMachine, id)).map(withZone);
  const count = largestOdd(Math.min(settingsOf(stateMachine.extension).voters, 1 + standbys.length));
  return spread([withZone(self)], standbys, count - 1).map(({ id }) => id);
}

/** @returns the log with the new entries, which are durable. */
export async function recoverLog(
  { kept, term, survivors, dropped }: RecoverySettings,
  { clock, logger }: MemberPorts,
  opened: OpenedLog,
  stateMachine: StateMachine,
): Promise<OpenedLog> {
  const members = finalMembership(opened, stateMachine);
  const self = members.get(opened.memberId);
  if (self === undefined) throw new BootError("quorate recover: the log of this member ends with its own removal");
  const others = kept === undefined ? [] : members.list().filter(({ id }) => id !== self.id);
  const lost = others.filter(({ id }) => kept?.includes(id) !== true);
  const surviving = others.filter((one) => !lost.includes(one));
  const demoted = surviving.flatMap(({ id, isLearner }) => (isLearner ? [] : id));
  const standbys = votingStandbys(stateMachine, self, surviving);
  const index = 1 + (opened.entries.at(-1)?.index ?? opened.snapshot?.metadata.index ?? 0);
  const floor = { key: revisionFloorKey, value: String(Math.max(0, ...dropped.map(({ revision }) => revision))) };
  const rows: ExtensionRow[] = [
    // The new timeline begins here, even if nobody is removed.
    { key: forcedKey(noMember), value: String(index) },
    recoveryRow({ at: index, wallMs: Math.max(0, Math.floor(clock.wallMs())), by: self.id, survivors }),
    ...(dropped.length === 0 ? [] : [dropsRow(stateMachine.extension, dropped, index), floor]),
    ...[...demoted, ...standbys].map((id) => ({ key: memberKey(pendingKind, id), value: "voter" })),
    // Without its voters, the cluster also needs the spares that an operator has demoted.
    ...(self.isLearner ? surviving.map(({ id }) => pinRow(id, "")) : []),
    // These rows let the machine of a lost voter join again with --rejoin.
    ...lost.flatMap((one) => (one.isLearner ? [] : { key: replacingKey(one), value: "voter" })),
  ];
  const demotion = [
    jointEntry({ kind: "enter", promoted: [], demoted, removed: [] }),
    jointEntry({ kind: "leave", isForced: false }),
  ];
  const changes = [
    jumpEntry(clock.wallMs(), rows),
    ...(kept === undefined ? [] : changesFor(self, lost, members.joint !== undefined)),
    ...(demoted.length === 0 ? [] : demotion),
  ];
  const recovered = await appendCommitted(opened, changes, term);
  const keepsLog = recovered.entries[opened.entries.length]?.index === index;
  invariant(keepsLog, "a recovery does not continue at the end of the old log");
  invariant(recovered.hardState.commit >= index, "a recovery leaves old entries uncommitted");
  logger.log("warn", "quorate recover: the cluster continues from this member", {
    "last-index": index - 1,
    "removed-members": lost.map(({ id }) => hexId(id)),
  });
  return recovered;
}
