/**
 * Operations, and changes through etcd's API, as rows of the extension state. Each kind has a ring of rows:
 *
 * ```
 * operation:<slot>   a `quoratepb.Operation`, hexadecimal
 * change:<slot>      the same, without an ID
 * ```
 */
import {
  asRunning,
  decodeOperation,
  encodeOperation,
  isRunning,
  type KnownOperation,
  type Operation,
  ProtoError,
} from "@quorate/api";
import type { ExtensionRow, ExtensionState } from "@quorate/state";

const slots = { operation: 32, change: 64 } as const;
type Kind = keyof typeof slots;

/** The position in the array is the slot. */
type Ring = readonly (Operation | undefined)[];

/** Caches the decoded operations, because the leader looks for a running one at each tick. */
const decoded: WeakMap<ExtensionState, { readonly changes: number; readonly ring: Ring }> = new WeakMap();

function readRing(extension: ExtensionState, kind: Kind): Ring {
  return Array.from({ length: slots[kind] }, (_, slot) => {
    const value = extension.get(`${kind}:${slot}`);
    try {
      return value === undefined ? undefined : decodeOperation(Uint8Array.fromHex(value));
    } catch (error) {
      if (error instanceof ProtoError || error instanceof SyntaxError) return undefined;
      throw error;
    }
  });
}

function operationRing(extension: ExtensionState): Ring {
  const known = decoded.get(extension);
  if (known?.changes === extension.changes) return known.ring;
  const ring = readRing(extension, "operation");
  decoded.set(extension, { changes: extension.changes, ring });
  return ring;
}

const oldestFirst = (ring: Ring): Operation[] => ring.flatMap((one) => one ?? []).sort((a, b) => a.index - b.index);

/** Returns the operations, oldest first. */
export const storedOperations = (extension: ExtensionState): Operation[] => oldestFirst(operationRing(extension));

/** Returns the operation with this ID, or the last one if `id` is empty. */
export function findOperation(extension: ExtensionState, id: string): Operation | undefined {
  return id === ""
    ? storedOperations(extension).at(-1)
    : operationRing(extension).find((operation) => operation?.id === id);
}

export function runningOperation(extension: ExtensionState): KnownOperation | undefined {
  const running = operationRing(extension).find((operation) => operation !== undefined && isRunning(operation));
  return running && asRunning(running);
}

/** Returns the operations and the other changes, oldest first. */
export const allOperations = (extension: ExtensionState): Operation[] =>
  oldestFirst([...operationRing(extension), ...readRing(extension, "change")]);

/** Returns the row that replaces the stored form of an operation, or else the oldest one of its kind. */
export function rowOfOperation(extension: ExtensionState, operation: KnownOperation): ExtensionRow {
  const kind = operation.id === "" ? "change" : "operation";
  const ring = kind === "change" ? readRing(extension, kind) : operationRing(extension);
  const indexes = ring.map((one) => one?.index ?? 0);
  const slot = indexes.indexOf(indexes.includes(operation.index) ? operation.index : Math.min(...indexes));
  return { key: `${kind}:${slot}`, value: encodeOperation(operation).toHex() };
}
