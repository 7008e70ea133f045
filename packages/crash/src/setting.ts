/** The cluster of the recorded runs. `m1` is a real member, and the harness plays the others. */
import {
  answered,
  type Clock,
  type Disk,
  largestLimits,
  type MemberId,
  newScheduler,
  SeededRandom,
  silentLogger,
} from "@quorate/base";
import type { PeerRpcPort, MemberOptions, MemberPorts, PeerLink, RemoteCluster } from "@quorate/member";
import { clusterIdFor, memberIdFor } from "@quorate/datadir";
import type { Message } from "@quorate/raft";

export const dataDir = "/data";
export const walDir = "/data/member/wal";
export const snapDir = "/data/member/snap";
export const databasePath = "/data/member/snap/db";

const token = "crash";
const names = ["m1", "m2", "m3"] as const;
const urlOf = (name: string): string => `http://${name}:2380`;
const idOf = (name: string): MemberId => memberIdFor([urlOf(name)], token);

/** The recorded member. */
export const self: MemberId = idOf("m1");
/** The leader from term 2 on. */
export const leader: MemberId = idOf("m2");
export const third: MemberId = idOf("m3");
/** A member that is added and removed. */
export const fourth: MemberId = idOf("m4");
export const fourthUrl: string = urlOf("m4");

/** Options that differ between runs. */
export interface RunSetting {
  readonly alone?: boolean;
  /** The member joins an existing cluster. */
  readonly joins?: boolean;
  readonly snapshotCount?: number;
  readonly walSegmentBytes?: number;
  readonly walThreadBytesMin?: number;
  readonly walFilesMax?: number;
  readonly snapshotFilesMax?: number;
  readonly backendBatchMs?: number;
  readonly backendBatchLimit?: number;
}

export function runMemberOptions(setting: RunSetting): MemberOptions {
  const members = setting.alone === true ? ["m1"] : names;
  return {
    name: "m1",
    dataDir,
    walDir: undefined,
    advertisePeerUrls: [urlOf("m1")],
    advertiseClientUrls: ["http://m1:2379"],
    initialCluster: new Map(members.map((name) => [name, [urlOf(name)]])),
    initialClusterState: setting.joins === true ? "existing" : "new",
    // The harness plays the other members only after the start.
    bootstrapsWithMajority: true,
    initialClusterToken: token,
    heartbeatMs: 100,
    // The harness starts all elections.
    electionMs: 1_000_000,
    initialElectionTickAdvance: true,
    preVote: true,
    snapshotCount: setting.snapshotCount ?? 1_000_000,
    snapshotCatchUpEntries: 5,
    snapshotFilesMax: setting.snapshotFilesMax ?? 2,
    walFilesMax: setting.walFilesMax ?? 2,
    walSegmentBytes: setting.walSegmentBytes ?? 256 * 1024,
    walThreadBytesMin: setting.walThreadBytesMin ?? 256 * 1024,
    backendBatchMs: setting.backendBatchMs ?? 20,
    backendBatchLimit: setting.backendBatchLimit ?? 10_000,
    memory: { ...largestLimits, pageCache: 16 * 1024 * 1024 },
    quotaBytes: 0,
    requestBytesMax: 1024 * 1024,
    txnOpsMax: 128,
    learnersMax: 1,
    strictReconfigCheck: true,
    serverVersion: "3.6.14",
    unsafeNoFsync: false,
  };
}

/** What a joining member learns about the cluster. */
const remote: RemoteCluster = {
  clusterId: clusterIdFor(names.map(idOf)),
  members: names.map((name) => ({
    id: idOf(name),
    name: name === "m1" ? "" : name,
    peerUrls: [urlOf(name)],
    clientUrls: name === "m1" ? [] : [`http://${name}:2379`],
    isLearner: false,
  })),
};

function directoryOf(setting: RunSetting): PeerRpcPort {
  return {
    members: () => Promise.resolve(setting.joins === true ? answered(remote) : { kind: "closed" }),
    versions: () =>
      Promise.resolve(setting.joins === true ? answered({ server: "3.6.14", cluster: "3.6.0" }) : { kind: "closed" }),
    sameUrls: (a, b) =>
      Promise.resolve(a.join() === b.join() ? { same: true } : { same: false, reason: "they differ" }),
    identity: () => Promise.resolve({ kind: "closed" }),
    runsAs: () => Promise.resolve({ kind: "closed" }),
    promote: () => Promise.reject(new Error("nobody answers")),
    lease: () => Promise.reject(new Error("nobody answers")),
  };
}

export function portsOf(setting: RunSetting, clock: Clock, disk: Disk): MemberPorts {
  return {
    clock,
    scheduler: newScheduler(clock),
    disk,
    random: new SeededRandom(1),
    logger: silentLogger,
    peerRpc: directoryOf(setting),
    mode: { kind: "flags" },
  };
}

/** Returns a peer link that passes sent messages to `onSent`. */
export function linkTo(onSent: (message: Message) => void): PeerLink {
  return {
    addPeer: () => undefined,
    updatePeer: () => undefined,
    removePeer: () => undefined,
    send: (messages) => {
      for (const message of messages) onSent(message);
    },
    sendSnapshot: (_message, database) => database.close(),
    activeSince: () => 1,
  };
}
