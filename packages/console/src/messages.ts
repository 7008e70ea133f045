/** What the server of the console and its page tell each other, as JSON. IDs are hexadecimal, and bytes are base64. */
import type { CatchUp, MemberHealth, ShownRole } from "@quorate/api";
import type { Authorship, Finding, Top, Usage } from "@quorate/doctor/finding";

export interface CanLose {
  readonly members: number;
  readonly zones: number;
}

export interface Downtime {
  /** By the clock of the console. */
  readonly sinceMs: number;
  /** False if nobody has seen the member stop. It may have stopped earlier. */
  readonly isExact: boolean;
}

export interface MemberRow {
  readonly id: string;
  /** The name, or the ID if it has none. */
  readonly label: string;
  /** Also `spare` or `standby`. */
  readonly role: ShownRole;
  /** `incoming` or `outgoing` in a joint configuration. */
  readonly half: string;
  readonly zone: string;
  readonly state: MemberHealth["state"];
  readonly reason: string;
  /** What is wrong with it, as words that follow its label. Empty if nothing is. */
  readonly fault: string;
  /** The IDs of the running members to which it has no connection, if there are any. */
  readonly cutFrom?: readonly string[];
  readonly isLeader: boolean;
  readonly lagEntries: number | undefined;
  readonly lagMs: number;
  readonly peerUrls: readonly string[];
  readonly clientUrls: readonly string[];
  /** The program and version that it has last told. Empty if it has told none. */
  readonly version: string;
  /** Undefined unless it is unreachable. */
  readonly down: Downtime | undefined;
}

export interface StepRow {
  readonly description: string;
  readonly voters: readonly string[];
  readonly outgoing: readonly string[];
  readonly canLose: CanLose;
  /** Missing in the row that shows the present members. */
  readonly isReversible?: boolean | undefined;
}

export interface OperationRow {
  readonly id: string;
  readonly state: string;
  readonly reason: string;
  readonly edits: string;
  readonly additions: readonly NewMemberRow[];
  readonly requestedBy: string;
  readonly startedAtMs: number;
  readonly steps: readonly StepRow[];
  readonly stepsDone: number;
  readonly waitingFor: string;
  readonly catchUps: readonly CatchUp[];
}

export interface ClusterState {
  readonly clusterId: string;
  readonly allowsChanges: boolean;
  readonly hasQuorum: boolean;
  /** The missing answers, if they leave the quorum unknown. */
  readonly quorumDoubt: string;
  /** Why writes stand still in spite of a quorum, or empty. */
  readonly writeStall: string;
  readonly canLose: CanLose;
  readonly members: readonly MemberRow[];
  /** Those of the healthy voters. */
  readonly clientUrls: readonly string[];
  /** The first words of the line that starts a new member. */
  readonly newMachineWords: readonly string[];
  /** A new machine needs these words as settings of its unit. */
  readonly isForUnit: boolean;
  /** Sentences about what the cluster will do by itself. Empty if no policy applies. */
  readonly policy: readonly string[];
  /** The running change of members. */
  readonly operation: OperationRow | undefined;
}

export interface SpaceRow {
  readonly id: string;
  readonly label: string;
  readonly bytes: number;
  readonly usedBytes: number;
  readonly quotaBytes: number | undefined;
}

/** One point of the curves. Null if it is not known. */
export interface Point {
  readonly seconds: number;
  readonly requestsPerSecond: number | null;
  /** The mean time of an fsync at the slowest member. */
  readonly syncMs: number | null;
}

export interface Health {
  readonly findings: readonly Finding[];
  /** Some faults need another observation. */
  readonly isSettled: boolean;
  readonly revision: number;
  readonly space: readonly SpaceRow[];
  readonly alarms: readonly string[];
  readonly points: readonly Point[];
}

export type ReadableRow =
  | { readonly kind: "key" | "prefix"; readonly key: string }
  /** Without `end`, it has all keys from `key` on. */
  | { readonly kind: "range"; readonly key: string; readonly end: string | undefined };

/** What a user may read, if that is not everything. */
export interface Rights {
  readonly user: string;
  readonly readable: readonly ReadableRow[];
}

export interface KeyPage {
  /** A folder ends with a slash. */
  readonly children: readonly { readonly key: string; readonly isFolder: boolean }[];
  /** The start of the next page. */
  readonly next: string | undefined;
  /** The member whose own copy was read, because there is no quorum. */
  readonly survivor: { readonly label: string; readonly revision: number } | undefined;
  /** Set in place of the children if the user may not read this folder. */
  readonly rights?: Rights;
}

export interface ValueVersion {
  readonly value: string;
  readonly modRevision: number;
  readonly createRevision: number;
  readonly version: number;
  readonly lease: string | undefined;
}

export interface VersionRow {
  readonly revision: number;
  readonly change: "created" | "updated" | "deleted";
  /** Empty for a deletion. */
  readonly value: string;
  readonly authorship: Authorship;
}

export interface KeyVersions {
  /** Newest first. */
  readonly rows: readonly VersionRow[];
  /** At least this many older versions are not in `rows`. */
  readonly omitted: number;
  /** 0 if nothing is compacted. */
  readonly compactRevision: number;
  /** False if the newest versions may be missing. */
  readonly isComplete: boolean;
  /** Set if versions before a deletion are left out. It tells what a request with `mayScan` costs. */
  readonly scanWarning: string | undefined;
}

export interface LiveChanges {
  /** The number of changes since the watch has begun. */
  readonly count: number;
  /** The last ones, newest first. */
  readonly changes: readonly { readonly type: "put" | "delete"; readonly key: string; readonly revision: number }[];
}

export interface LeaseRow {
  readonly id: string;
  readonly secondsLeft: number;
  readonly ttlSeconds: number;
  readonly keyCount: number;
  /** The first ones. */
  readonly keys: readonly string[];
  /** It also has keys that the user may not read, and that `keyCount` leaves out. */
  readonly hasHiddenKeys: boolean;
}

export interface LockRow {
  readonly name: string;
  /** Its start, with the holders first. The value is the label. */
  readonly queue: readonly { readonly lease: string; readonly value: string }[];
  /** How many in `queue` hold the lock. */
  readonly holders: number;
  readonly count: number;
  /** Of the first holder's lease. */
  readonly secondsLeft: number | undefined;
}

/** The open page of each list. They count from 1. */
export type PageNumbers = Readonly<Record<"leases" | "locks", number>>;

export interface LeasePage {
  /** Lower than the requested ones if a list is too short for those. */
  readonly pages: PageNumbers;
  readonly total: number;
  readonly leases: readonly LeaseRow[];
  /** The number of leases that the search for locks has read so far. */
  readonly searched: number;
  readonly lockTotal: number;
  /** One page of the locks and elections of all leases. */
  readonly locks: readonly LockRow[];
  /** Set if some leases have keys that the user may not read. The page then has only what its own keys show. */
  readonly scan?: { readonly rights: Rights; readonly isComplete: boolean };
}

export interface NewMemberRow {
  readonly name: string;
  readonly peerUrl: string;
  readonly zone: string;
}

/** Everything that changes the cluster. */
export type ClusterChange =
  | { readonly kind: "moveLeader"; readonly id: string }
  | { readonly kind: "members"; readonly add: NewMemberRow | undefined; readonly remove: string | undefined }
  | { readonly kind: "cancel" }
  | {
      readonly kind: "save";
      readonly key: string;
      readonly value: string;
      readonly modRevision: number;
      readonly lease: string | undefined;
    }
  /** With `isForced`, it also deletes what was written after the preview. */
  | { readonly kind: "delete"; readonly key: string; readonly isPrefix: boolean; readonly isForced?: boolean }
  | { readonly kind: "undo"; readonly key: string; readonly isPrefix: boolean; readonly revision: number }
  | { readonly kind: "revoke"; readonly id: string }
  | { readonly kind: "compact"; readonly revision: number }
  | { readonly kind: "defragment" }
  | { readonly kind: "disarm" };

/** What a change would do. */
export interface Preview {
  readonly title: string;
  readonly effects: readonly string[];
  readonly steps?: readonly StepRow[];
  /** A member has a zone, before or after the steps. */
  readonly hasZones?: boolean;
  /** One line for each of the first keys that change. */
  readonly difference?: readonly string[];
  /** The same change with `quoratectl`. */
  readonly command: string;
  /** Names the state that the effects are true for. The change is refused if that has passed. */
  readonly basis: string;
}

/** A change that was made, and the change that takes it back. */
export interface Undoable {
  readonly text: string;
  readonly undo: ClusterChange;
  /** The same undo with `quoratectl`, which outlasts the console. */
  readonly command: string;
}

/** Each is a POST to `/api/NAME`. */
export interface Api {
  state(request: object): Promise<ClusterState>;
  health(request: object): Promise<Health>;
  history(request: object): Promise<readonly OperationRow[]>;
  /** `filter` is text, not base64. Only names that contain it are listed, whatever their case. */
  keys(request: {
    readonly prefix: string;
    readonly from: string | undefined;
    readonly filter?: string;
  }): Promise<KeyPage>;
  /** Null if the key did not exist at that revision. 0 means now. */
  key(request: { readonly key: string; readonly revision: number }): Promise<ValueVersion | null>;
  /** The revision of the last write, or 0 if the key does not exist. It does not read the value. */
  modRevision(request: { readonly key: string }): Promise<number>;
  /** Reads the newest versions, and asks all members for the authors. A large etcd is scanned only with `mayScan`. */
  versions(request: { readonly key: string; readonly mayScan?: boolean }): Promise<KeyVersions>;
  changes(request: { readonly prefix: string }): Promise<LiveChanges>;
  /** With `id`, only that lease is listed. */
  leases(request: { readonly pages: PageNumbers; readonly id?: string | undefined }): Promise<LeasePage>;
  /** Reads a whole snapshot. Requests at the same time share it. */
  usage(request: object): Promise<Usage>;
  /** Samples all members for some seconds. Requests at the same time share the sample. */
  top(request: object): Promise<Top>;
  preview(request: { readonly change: ClusterChange }): Promise<Preview>;
  change(request: { readonly change: ClusterChange; readonly basis: string }): Promise<null>;
  /** The last deletion, until it is undone or dismissed. It does not wait for the cluster. */
  undoable(request: object): Promise<Undoable | null>;
  dismissUndo(request: Pick<Undoable, "undo">): Promise<null>;
  /** The end of `GET /backup?id=ID`, or null. `failure` is empty unless it has failed. */
  download(request: { readonly id: string }): Promise<{ readonly failure: string } | null>;
}

/** The HTTP status after a deletion that was refused because of newer writes. */
export const newerWritesStatus = 409;

/** The HTTP status after the cluster has refused the user of the console. */
export const deniedStatus = 403;

/** The HTTP status after a request that no member has served in time. */
export const unavailableStatus = 503;

/** The HTTP status after a change that may or may not have happened. */
export const unknownOutcomeStatus = 504;

/** The cluster gives the same answer in both cases. */
export const refusedUserText =
  "The user of the console may have been deleted, or its password changed. Start the console again with valid credentials.";

export const rowsPerPage = 50;
