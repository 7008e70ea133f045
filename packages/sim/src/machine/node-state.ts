/** States of a simulated node. */
import type { MemberOptions } from "@quorate/member";
import type { MessageType } from "@quorate/raft";
import type { Directory } from "../disk/directory-tree.ts";
import type { DataFacts } from "../timelines/data-facts.ts";

/** Why no process is running. */
export type DownReason =
  /** No process has been started yet. */
  | "new"
  /** The process was killed, or the machine lost its power. */
  | "killed"
  /** The member stopped itself after a disk error. */
  | "failed"
  /** The member refused to start. */
  | "refused"
  /** The member stopped because it was removed. */
  | "removed"
  /** The member stopped because it met another disk or timeline. */
  | "conflict"
  /** A service manager stopped the process. */
  | "stopped"
  /** The process starts its member again at once. */
  | "restarting";

/** `isNameDefault`: `name` is the host name, which a stored name outranks. */
export type StartFlags = Partial<MemberOptions> & { readonly isNameDefault?: boolean };

/** Initial cluster options of a node. */
export interface InitialCluster {
  readonly state: "new" | "existing";
  /** Peer URLs by member name. */
  readonly cluster: ReadonlyMap<string, readonly string[]>;
}

/** A planned crash in the middle of sending messages. */
export interface CrashAtSend {
  /** Counts only messages of this type that are not rejections. Undefined: counts all messages. */
  readonly type: MessageType | undefined;
  /** Whether the crash comes after the last counted message, or before it. */
  readonly isSent: boolean;
  left: number;
  readonly crash: () => void;
}

/** A copy of a disk. */
export interface DiskImage {
  readonly files: Directory;
  readonly data: DataFacts;
}
