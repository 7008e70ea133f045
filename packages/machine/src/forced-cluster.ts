/** `--force-new-cluster`: one member goes on alone when more than half of the members are lost. */
import { hexId, type LogIndex, type MemberId } from "@quorate/base";
import {
  ConfChangeType,
  type ConfState,
  encodeConfChange,
  encodeConfChangeV2,
  type Entry,
  EntryType,
  newEntry,
} from "@quorate/raft";
import { changeContext, type JointChange, type MemberRecord, type StateMachine, toRaftChange } from "@quorate/state";
import {
  BootError,
  finalMembership,
  isKnownAsLost,
  jumpEntry,
  type OpenedLog,
  possibleMemberships,
  type RemoteMember,
  removeOwn,
} from "@quorate/datadir";
import type { MemberOptions } from "@quorate/member";
import type { StartPorts } from "./start-ports.ts";

/**
 * This file exists from a forced start until the next one without the flag. If the flag stays in a service file, and new
 * members have joined, the next boot of all machines would remove them again. If they are a quorum, they could go on as a
 * second cluster.
 */
const markerIn = (dataDir: string): string => `${dataDir}/member/forced-new-cluster`;
/** The marker file for `--jump-revision`. Without it, a forgotten flag would compact the history at each start. */
const jumpMarkerIn = (dataDir: string): string => `${dataDir}/member/jumped-revision`;

async function rememberForcedCluster({ dataDir, jumpRevision }: MemberOptions, { disk }: StartPorts): Promise<void> {
  disk.open(markerIn(dataDir), "create", 0o600).close();
  if (jumpRevision === true) disk.open(jumpMarkerIn(dataDir), "create", 0o600).close();
  await disk.syncDirectory(`${dataDir}/member`);
}

/** Removes the marker files. Called at a start without `--force-new-cluster`. */
export async function forgetForcedCluster({ dataDir }: MemberOptions, { disk }: StartPorts): Promise<void> {
  const markers = [jumpMarkerIn(dataDir), markerIn(dataDir)].filter((path) => disk.info(path) !== undefined);
  if (markers.length === 0) return;
  for (const path of markers) removeOwn(disk, path);
  await disk.syncDirectory(`${dataDir}/member`);
}

/** What a member of this cluster that still runs has told. */
interface RunningPeer {
  readonly members: readonly RemoteMember[];
  /** It has committed entries that this log lacks, as if this directory were an older copy. */
  readonly isAhead: boolean;
  /** Another process runs as this member. */
  readonly hasOriginal: boolean;
}

const isQuorumWithout = (self: MemberId, voters: readonly MemberId[]): boolean =>
  2 * voters.filter((id) => id !== self).length > voters.length;

/**
 * Tells whether the other members could be a quorum without this one. Only then can they have writes that it lacks, or go
 * on as a second cluster. Of two voters, neither commits anything alone, so Pacemaker forces the survivor at each loss.
 *
 * @param configurations each one that may be in effect according to this member's log.
 */
export function couldGoOnWithout(self: MemberId, configurations: readonly ConfState[], peer?: RunningPeer): boolean {
  const theirVoters = peer?.members.flatMap(({ id, isLearner }) => (isLearner ? [] : id)) ?? [];
  if (peer?.isAhead === true || peer?.hasOriginal === true || isQuorumWithout(self, theirVoters)) return true;
  return configurations.some(
    ({ voters, votersOutgoing }) =>
      isQuorumWithout(self, voters) && (votersOutgoing.length === 0 || isQuorumWithout(self, votersOutgoing)),
  );
}

/**
 * Checks that no other member runs that could go on. Otherwise the old and the new cluster would run at the same time
 * with the same IDs.
 *
 * @throws BootError that names a running member.
 */
async function checkOthersAreGone(
  others: readonly MemberRecord[],
  configurations: readonly ConfState[],
  { clusterId, memberId, entries, snapshot }: OpenedLog,
  { ignoreOpenPorts }: MemberOptions,
  { rpc }: StartPorts,
): Promise<void> {
  const lastIndex = (entries.at(-1) ?? snapshot?.metadata)?.index ?? 0;
  const isHarmless = ignoreOpenPorts === true || !couldGoOnWithout(memberId, configurations);
  await Promise.all(
    others.map(async ({ id, peerUrls }) => {
      const [remote, port] = await Promise.all([rpc.members(peerUrls), rpc.call(peerUrls, "report", {})]);
      const report = port.kind === "answer" ? port.value : undefined;
      const where = peerUrls.join(",");
      if (remote.kind === "answer" && remote.value.clusterId === clusterId) {
        const { members } = remote.value;
        const ownUrls = members.find((member) => member.id === memberId)?.peerUrls ?? [];
        const runs = await Promise.all(ownUrls.map((url) => rpc.runsAs([url], { clusterId, memberId })));
        const hasOriginal = runs.some((result) => result.kind === "answer" && result.value);
        const isAhead = report?.kind === "member" && report.handshake.commit > lastIndex;
        if (!couldGoOnWithout(memberId, configurations, { members, isAhead, hasOriginal })) return;
        throw new BootError(
          `--force-new-cluster: member ${hexId(id)} still runs at ${where}. This flag is for a cluster that has ` +
            "lost more than half of its members. If the cluster works, remove the flag; otherwise stop all other members first",
        );
      }
      if (isHarmless || port.kind === "closed" || (port.kind === "unknown" && !port.isOpen)) return;
      if (report?.kind === "waiting") return;
      throw new BootError(
        `--force-new-cluster: the port of member ${hexId(id)} at ${where} accepts connections, so the member may be ` +
          "paused or starting. Stop it first. If another program has this port, add --ignore-open-ports",
      );
    }),
  );
}

export const jointEntry = (change: JointChange): Pick<Entry, "type" | "data"> => ({
  type: EntryType.confChangeV2,
  data: encodeConfChangeV2(toRaftChange(change)),
});

/** Returns the changes that make this member a voter, and remove the others. */
export function changesFor(
  self: MemberRecord,
  others: readonly MemberRecord[],
  isJoint: boolean,
): Pick<Entry, "type" | "data">[] {
  const promotion = { type: ConfChangeType.addNode, nodeId: self.id, context: changeContext(self, true) };
  const removals = others.map(({ id }) => ({
    type: ConfChangeType.removeNode,
    nodeId: id,
    context: new Uint8Array(0),
  }));
  const changes = self.isLearner ? [promotion, ...removals] : removals;
  return [
    ...(isJoint ? [jointEntry({ kind: "leave", isForced: true })] : []),
    ...changes.map((change) => ({ type: EntryType.confChange, data: encodeConfChange({ id: 0n, ...change }) })),
  ];
}

/** Appends entries durably, in a term above `termFloor`, and marks the whole log as committed. */
export async function appendCommitted(
  opened: OpenedLog,
  changes: readonly Pick<Entry, "type" | "data">[],
  termFloor = 0,
): Promise<OpenedLog> {
  const { memberId, hardState, snapshot, wal } = opened;
  const last = opened.entries.at(-1);
  const lastIndex: LogIndex = last?.index ?? snapshot?.metadata.index ?? 0;
  // In a term of their own, these entries cannot be mistaken for those of the old cluster. A torn write can lose the hard
  // state after the last entry.
  const term = Math.max(hardState.term, last?.term ?? 0, termFloor) + 1;
  const added: Entry[] = changes.map(({ type, data }, i) => newEntry(type, term, lastIndex + 1 + i, data));
  const committed = { term, vote: memberId, commit: lastIndex + added.length };
  wal.append(committed, added);
  await wal.sync();
  return { ...opened, hardState: committed, entries: [...opened.entries, ...added] };
}

/** Says what this member has, so that the operator can choose the one with the newest entries. */
function tellWhatIsLeft(ports: StartPorts, { entries, hardState, snapshot }: OpenedLog, lastWriteMs: number): void {
  const last = entries.at(-1) ?? snapshot?.metadata;
  const ageMs = Math.max(0, ports.clock.wallMs() - lastWriteMs);
  ports.logger.log("warn", "forcing a new cluster: entries that only the lost members have are lost", {
    "last-term": last?.term ?? 0,
    "last-index": last?.index ?? 0,
    "commit-index": hardState.commit,
    "last-write-age": `${Math.round(ageMs / 1000)}s`,
  });
}

/**
 * Removes all other members, by entries at the end of the log. All entries of the log count as committed: an acknowledged
 * one may be among them, and nobody is left who could have others.
 *
 * @param lastWriteMs when the log was written last.
 * @returns the log with the new entries, which are durable.
 * @throws BootError if other members run, or if this one does not belong to the cluster.
 */
export async function forceNewCluster(
  options: MemberOptions,
  ports: StartPorts,
  opened: OpenedLog,
  stateMachine: StateMachine,
  lastWriteMs: number,
): Promise<OpenedLog> {
  const { memberId, snapshot } = opened;
  const members = finalMembership(opened, stateMachine);
  const self = members.get(memberId);
  if (self === undefined) {
    const why = members.isRemoved(memberId) ? "was removed from the cluster" : "has no data of the cluster yet";
    throw new BootError(
      `--force-new-cluster: member ${hexId(memberId)} ${why}, so its --data-dir ${options.dataDir} cannot continue it. Use ` +
        "the flag on another member, or restore a backup with 'quorateutl snapshot restore'",
    );
  }
  // Refuse a wiped directory: its forced cluster would stop the members that hold the data.
  if (
    isKnownAsLost(ports.disk, options.dataDir) &&
    (opened.entries.at(-1)?.term ?? snapshot?.metadata.term ?? 0) <= 1
  ) {
    throw new BootError(
      `--force-new-cluster: the data of member ${hexId(memberId)} is lost, and --data-dir ${options.dataDir} is empty. Use ` +
        "the flag on a member that has data, or restore a backup with 'quorateutl snapshot restore'",
    );
  }
  const others = members.list().filter(({ id }) => id !== memberId);
  const removals = changesFor(self, others, members.joint !== undefined);
  const hasJumped = removals.length === 0 && ports.disk.info(jumpMarkerIn(options.dataDir)) !== undefined;
  const changes =
    options.jumpRevision === true && !hasJumped ? [jumpEntry(ports.clock.wallMs()), ...removals] : removals;
  if (changes.length === 0) {
    // An earlier forced start may have ended before it created the marker file.
    await rememberForcedCluster(options, ports);
    ports.logger.log("warn", "--force-new-cluster has no effect: the cluster has only this member; remove the flag");
    return opened;
  }
  const configurations = possibleMemberships(opened, stateMachine).map((membership) => membership.confState());
  await checkOthersAreGone(others, configurations, opened, options, ports);
  if (
    removals.length > 0 &&
    couldGoOnWithout(memberId, configurations) &&
    ports.disk.info(markerIn(options.dataDir)) !== undefined
  ) {
    throw new BootError(
      "--force-new-cluster: an earlier start had this flag, and members were added since then. Remove the flag. If most " +
        "members are lost again, start once without the flag, and then with it",
    );
  }
  tellWhatIsLeft(ports, opened, lastWriteMs);
  if (options.jumpRevision !== true) {
    ports.logger.log("warn", "revisions of lost writes will be used again, so resumed watches can miss events", {
      advice: "before you add members, start once more with --force-new-cluster, and without --jump-revision=false",
    });
  }
  const forced = await appendCommitted(opened, changes);
  await rememberForcedCluster(options, ports);
  ports.logger.log(
    "warn",
    "forced a new cluster with this member alone; remove --force-new-cluster before the next start",
    {
      "removed-members": others.map(({ id }) => hexId(id)),
    },
  );
  return forced;
}
