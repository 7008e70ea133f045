/** Plans as text for people. No control character is left in it. */
import type { KeyValue } from "@quorate/api";
import { compareBytes, goQuoteBytes, leaseHex } from "@quorate/base";
import { encryptionOf, hasUnknownFormat, isMarkedForDeletion, objectOf } from "./kubernetes/objects.ts";
import type { KeyDifference, KeyPlan, Skipped } from "./plan.ts";
import { jsonText, keyText, valueText } from "./quoting.ts";
import { needsChangeLines, ValueChanges } from "./value-changes.ts";

/** A longer key does not widen the column of the others. */
const keyColumnsMax = 40;

function stateText({ value, lease }: KeyValue, other: KeyValue | undefined): string {
  const text = other !== undefined && needsChangeLines(value, other.value) ? `${value.length} bytes` : valueText(value);
  return lease === 0n ? text : `${text} with lease ${leaseHex(lease)}`;
}

export function skipLine({ key, wanted, now, why }: Skipped): string {
  const reasons: Record<Skipped["why"], string> = {
    leaseEnded: `its lease ${leaseHex(wanted?.lease ?? 0n)} has expired or was revoked`,
    leaseDenied: `its lease ${leaseHex(wanted?.lease ?? 0n)} has a key that this user may not write`,
    createdAgain: "it was created again",
    changed: "another client has changed it",
    mayBeDeleted: "a client may have deleted it since",
    changedAgain:
      now === undefined
        ? "it has changed again since, and is deleted now"
        : `it has changed again since, last at revision ${now.modRevision}`,
    hasLease: "it has a lease",
    isLock: "it has a lease, and belongs to a lock or an election",
    isMarked: "that value has Kubernetes' deletion mark",
    mayBeMarked: "it is encrypted, and may have Kubernetes' deletion mark",
    inMarkedNamespace: "Kubernetes would delete it again with its namespace",
    isBeingDeleted: "it still exists, but Kubernetes is deleting it",
    ownerGone: `its owner ${wanted && objectOf(wanted)?.texts("ownerNames").map(jsonText).join(" and ")} is gone, so Kubernetes would delete it again`,
    addressTaken: "another Service has got its cluster IP or its node port",
    unknownKey: `no current object of its kind is stored with ${jsonText((wanted && encryptionOf(wanted.value)) || "no encryption")}, so the API server may not decode it`,
    unknownFormat: `${wanted && hasUnknownFormat(wanted.value) ? "it" : "its namespace"} has an unknown format, which may hide Kubernetes' deletion mark`,
    noDefinition: "its CustomResourceDefinition is gone",
    unknownVersion: "its CustomResourceDefinition has dropped its version, so the API server could not decode it",
    dropsVersion: "it lacks the version of current objects, so the API server could not decode them",
    unchecked:
      "encryption or an unknown format hides whether it fits its definition or the other Services, which have changed since",
    replaced: "its controller has made a new one",
    deletedBefore: "it was deleted just before its namespace",
    otherRoot: "it lies outside the prefix of the API server",
    deletedAgain: `it was written, but Kubernetes has ${now && isMarkedForDeletion(now) ? "marked it for deletion" : "deleted it"} again`,
  };
  return `${why === "deletedAgain" ? "gone" : "skip"}   ${goQuoteBytes(key)}: ${reasons[why]}`;
}

/** Returns the writes of a plan in the order of their keys. */
export const changesOf = ({ transactions }: KeyPlan): KeyDifference[] =>
  transactions.flat().sort((a, b) => compareBytes(a.key, b.key));

/** Yields one line for each key of an undo, and after it the changes of a long value. */
export function* planLines(plan: KeyPlan): Generator<string, void> {
  yield* plan.skipped.map(skipLine);
  const values = new ValueChanges();
  for (const { key, wanted, now } of changesOf(plan)) {
    const action =
      wanted === undefined ? `delete ${goQuoteBytes(key)}` : `put    ${goQuoteBytes(key)} = ${stateText(wanted, now)}`;
    yield now === undefined ? action : `${action}, now ${stateText(now, wanted)}`;
    yield* values.linesOf(now?.value, wanted?.value);
  }
}

/** Yields one line for each key of an import, and after it the changes of a long value. */
export function* importLines(plan: KeyPlan): Generator<string, void> {
  yield* plan.skipped.map(skipLine);
  const changes = changesOf(plan);
  const values = new ValueChanges();
  const width = changes.reduce((most, { key }) => Math.max(most, Math.min(keyText(key).length, keyColumnsMax)), 0);
  for (const { key, wanted, now } of changes) {
    const before = now === undefined || wanted === undefined ? "" : `${stateText(now, wanted)} -> `;
    yield wanted === undefined
      ? `delete ${keyText(key)}`
      : `put    ${keyText(key).padEnd(width)}  ${before}${stateText(wanted, now)}`;
    yield* values.linesOf(now?.value, wanted?.value);
  }
}

export function planSummary({ transactions, skipped }: KeyPlan): string {
  const all = transactions.flat();
  const puts = all.filter(({ wanted }) => wanted !== undefined).length;
  const counts = `Keys: ${puts} to put, ${all.length - puts} to delete, ${skipped.length} to skip.`;
  if (transactions.length <= 1) return counts;
  return `${counts} This needs ${transactions.length} transactions, so clients can see a part of the change.`;
}
