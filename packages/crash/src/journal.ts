/**
 * The disk operations of a recorded run, in order. Files and directories are nodes with numbers, independent of their
 * names.
 *
 * An fsync is recorded when it ends. It makes all operations on the file durable that came before its start. A write is
 * recorded with the whole sectors as the page cache had them afterwards, because the disk writes whole sectors,
 * including earlier writes to them.
 */
import { sectorBytes } from "@quorate/base";

export interface JournalNode {
  readonly id: number;
  readonly kind: "file" | "directory";
  readonly mode: number;
  readonly modifiedMs: number;
}

export interface JournalNameChange {
  readonly directory: number;
  readonly name: string;
  /** Undefined removes the name. */
  readonly node: number | undefined;
}

export interface WriteOperation {
  readonly kind: "write";
  readonly file: number;
  readonly path: string;
  readonly position: number;
  readonly length: number;
  /** Offset of the first written sector. */
  readonly start: number;
  /** The written sectors as the page cache had them afterwards, up to the end of the file. */
  readonly bytes: Uint8Array;
}

export interface ResizeOperation {
  readonly kind: "resize";
  readonly file: number;
  readonly path: string;
  readonly size: number;
}

/** Changes of names that reach the disk together. */
export interface NamesOperation {
  readonly kind: "names";
  readonly text: string;
  /** The file or directory that the operation created. */
  readonly made: JournalNode | undefined;
  readonly changes: readonly JournalNameChange[];
}

/** All operations on the file with a lower number than `before` are durable. */
export interface SyncedOperation {
  readonly kind: "synced";
  readonly file: number;
  readonly path: string;
  readonly before: number;
}

export interface NamesSyncedOperation {
  readonly kind: "namesSynced";
  readonly directory: number;
  readonly path: string;
  readonly before: number;
}

export type JournalOperation =
  WriteOperation | ResizeOperation | NamesOperation | SyncedOperation | NamesSyncedOperation;

/** An operation that a crash can lose. */
export type LosableOperation = WriteOperation | ResizeOperation | NamesOperation;

/**
 * Returns the number of sectors of a write. Other operations count as one sector, because a crash loses them as a
 * whole.
 */
export function sectorsOf(operation: LosableOperation): number {
  return operation.kind === "write" ? Math.max(1, Math.ceil(operation.bytes.length / sectorBytes)) : 1;
}

/** Describes an operation in one line. */
export function describe(operation: JournalOperation): string {
  switch (operation.kind) {
    case "write":
      return `write ${operation.path} at ${operation.position}, ${operation.length} bytes`;
    case "resize":
      return `resize ${operation.path} to ${operation.size}`;
    case "names":
      return operation.text;
    case "synced":
      return `synced ${operation.path}`;
    case "namesSynced":
      return `synced the names in ${operation.path}`;
  }
}
