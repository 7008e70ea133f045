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
import { fromHex, toHex } from "@quorate/base";
import type { OwnRow, OwnState } from "@quorate/state";

const slots = { operation: 32, change: 64 } as const;
type Kind = keyof typeof slots;

/** The position in the array is the slot. */
type Ring = readonly (Operation | undefined)[];

/** Caches the decoded operations, because the leader looks for a running one at each tick. */
const decoded: WeakMap<OwnState, { readonly changes: number; readonly ring: Ring }> = new WeakMap();

function readRing(own: OwnState, kind: Kind): Ring {
  return Array.from({ length: slots[kind] }, (_, slot) => {
    const value = own.get(`${kind}:${slot}`);
    try {
      return value === undefined ? undefined : decodeOperation(fromHex(value));
    } catch (error) {
      if (error instanceof ProtoError) return undefined;
      throw error;
    }
  });
}

function operationRing(own: OwnState): Ring {
  const known = decoded.get(own);
  if (known?.changes === own.changes) return known.ring;
  const ring = readRing(own, "operation");
  decoded.set(own, { changes: own.changes, ring });
  return ring;
}

const oldestFirst = (ring: Ring): Operation[] => ring.flatMap((one) => one ?? []).sort((a, b) => a.index - b.index);

/** Returns the operations, oldest first. */
export const storedOperations = (own: OwnState): Operation[] => oldestFirst(operationRing(own));

/** Returns the operation with this ID, or the last one if `id` is empty. */
export function findOperation(own: OwnState, id: string): Operation | undefined {
  return id === "" ? storedOperations(own).at(-1) : operationRing(own).find((operation) => operation?.id === id);
}

export function runningOperation(own: OwnState): KnownOperation | undefined {
  const running = operationRing(own).find((operation) => operation !== undefined && isRunning(operation));
  return running && asRunning(running);
}

/** Returns the operations and the other changes, oldest first. */
export const allOperations = (own: OwnState): Operation[] =>
  oldestFirst([...operationRing(own), ...readRing(own, "change")]);

/** Returns the row that replaces the stored form of an operation, or else the oldest one of its kind. */
export function rowOfOperation(own: OwnState, operation: KnownOperation): OwnRow {
  const kind = operation.id === "" ? "change" : "operation";
  const ring = kind === "change" ? readRing(own, kind) : operationRing(own);
  const indexes = ring.map((one) => one?.index ?? 0);
  const slot = indexes.indexOf(indexes.includes(operation.index) ? operation.index : Math.min(...indexes));
  return { key: `${kind}:${slot}`, value: toHex(encodeOperation(operation)) };
}
