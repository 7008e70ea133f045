import { CorruptError } from "@quorate/base";

/** Why a WAL cannot be used although it is not damaged. */
export type WalErrorCode =
  /** `create` found segments or unknown files. */
  | "exists"
  /** Another process uses the WAL. */
  | "locked"
  /** The segments with the entries after the requested snapshot are missing. */
  | "missing"
  /** A segment is missing, or two have the same number. */
  | "gap"
  /** The WAL has no record of the requested snapshot, or one with another term. */
  | "snapshot"
  /** The WAL was closed. */
  | "closed";

/** The WAL cannot be created, opened or written. */
export class WalError extends Error {
  override readonly name = "WalError";
  readonly code: WalErrorCode;

  constructor(code: WalErrorCode, message: string) {
    super(message);
    this.code = code;
  }
}

/** Damage that a crash cannot cause. It is not repaired automatically, because this could lose acknowledged entries. */
export class WalCorruptError extends CorruptError {
  readonly file: string;
  /** Position of the damaged record in bytes. */
  readonly offset: number;

  constructor(file: string, offset: number, message: string, options?: { readonly cause?: unknown }) {
    super(`${file} at offset ${offset}`, message, options);
    this.file = file;
    this.offset = offset;
  }
}

/** Converts a caught value to an `Error`. */
export function asError(caught: unknown): Error {
  return caught instanceof Error ? caught : new Error(String(caught));
}
