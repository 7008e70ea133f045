import { KeysError } from "@quorate/keys";

/** A backup cannot be written or read. */
export class BackupError extends KeysError {
  override readonly name: string = "BackupError";
  /** Lines to show between the message and the advice. */
  details: readonly string[] = [];
}

/** `away` may pass by itself. `refused` needs an operator. */
export type StoreFailure = "missing" | "away" | "refused";

/** An operation on a folder or a bucket has failed. This says nothing about the content of a segment. */
export class StoreError extends BackupError {
  readonly failure: StoreFailure;

  constructor(failure: StoreFailure, message: string, advice?: string) {
    super(message, advice);
    this.failure = failure;
  }
}

export const isMissingFile = (error: unknown): boolean => error instanceof StoreError && error.failure === "missing";

/** One segment cannot be used. Other segments may have the same revisions. */
export class SegmentError extends BackupError {
  readonly path: string;
  /** The segment was listed, and an agent has merged or pruned it since. */
  readonly isGone: boolean;

  constructor(path: string, problem: string, isGone = false) {
    super(`the segment ${path} ${problem}`);
    this.path = path;
    this.isGone = isGone;
  }
}

/** The segment may be intact, but is encrypted to another key. */
export class LockedSegmentError extends SegmentError {}

/** The intact segments do not lead to a revision. */
export class UnrestorableError extends BackupError {}

/** The revision follows a change of users that no snapshot has. */
export class UsersChangedError extends UnrestorableError {
  /** The last revision before the change. */
  readonly safeRevision: number;

  constructor(safeRevision: number, message: string, advice: string) {
    super(message, advice);
    this.safeRevision = safeRevision;
  }
}

/** The agent must not write to this target. It stops, because another attempt cannot help. */
export class WrongTargetError extends BackupError {}
