/** Plans the writes that make the keys below a prefix equal to a file. */
import { type KeyValue, newKeyValue } from "@quorate/api";
import { concatBytes, equalBytes, textOfBytes } from "@quorate/base";
import type { Client } from "@quorate/client";
import type { KeyFile } from "./file/formats.ts";
import { KeyFileError } from "./file/tree.ts";
import {
  batchBytesMax,
  type KeyDifference,
  differencesOf,
  type KeyPlan,
  type Skipped,
  toTransactions,
  txnBytesOf,
} from "./plan.ts";
import {
  againAfterCompaction,
  keyAfter,
  type RequestRange,
  rangeOfPrefix,
  readHead,
  readKeys,
  type ReadOptions,
} from "./ranges.ts";
import { mayReadAll } from "./readable-ranges.ts";

export interface ImportRequest {
  readonly prefix: Uint8Array;
  readonly file: KeyFile;
  /** Also deletes the keys that the file lacks. */
  readonly prunes: boolean;
  readonly txnOpsMax: number;
}

export interface ImportPlan extends KeyPlan {
  /** The number of keys that only `prunes` would delete. */
  readonly kept: number;
}

/** Refuses a file that is valid, but does not fit the request. It needs no cluster. @throws KeyFileError */
export function checkImport({ prefix, file, prunes }: ImportRequest): void {
  const [first] = file.entries;
  if (prunes && first === undefined) {
    const advice = "If you want that, use `quoratectl del --prefix`.";
    throw new KeyFileError(1, "the file is empty, so --prune would delete every key below the prefix", advice);
  }
  if (prunes && file.isPartial) {
    const advice = "Repeat the `get` without --limit, or leave out --prune.";
    throw new KeyFileError(
      undefined,
      "the file has only some keys of its range, so --prune would delete the others",
      advice,
    );
  }
  if (prefix.length === 0 && first?.name.length === 0)
    throw new KeyFileError(first.line, "the name and the prefix are both empty, but a key cannot be empty");
}

const slash = 0x2f;

/** Tells whether the plan deletes keys of the folder `prefix/`, although the request can write no key there. */
export function lacksSlash({ prefix, file }: ImportRequest, { transactions }: KeyPlan): boolean {
  if (prefix.length === 0 || prefix.at(-1) === slash) return false;
  if (file.entries.some(({ name }) => name[0] === slash)) return false;
  return transactions.flat().some(({ key, wanted }) => wanted === undefined && key[prefix.length] === slash);
}

/** Tells whether the plan replaces a key `prefix/name` by `prefix//name`, as after an export without the slash. */
export function doublesSlash({ prefix }: ImportRequest, { transactions }: KeyPlan): boolean {
  if (prefix.at(-1) !== slash) return false;
  const changes = transactions.flat();
  const created = changes.filter(({ key, now }) => now === undefined && key[prefix.length] === slash);
  const names = new Set(created.map(({ key }) => textOfBytes(key.subarray(prefix.length + 1))));
  return changes.some(({ key, wanted }) => wanted === undefined && names.has(textOfBytes(key.subarray(prefix.length))));
}

/** Tells whether all names of the file are whole keys below the prefix, and the plan deletes one of these very keys. */
export function doublesPrefix({ prefix, file }: ImportRequest, { transactions }: KeyPlan): boolean {
  if (!file.entries.every(({ name }) => equalBytes(name.subarray(0, prefix.length), prefix))) return false;
  const names = new Set(file.entries.map(({ name }) => textOfBytes(name)));
  return transactions.flat().some(({ key, wanted }) => wanted === undefined && names.has(textOfBytes(key)));
}

function decide({ wanted, now }: KeyDifference, prunes: boolean): "write" | "keep" | "leave" | "hasLease" {
  if (now !== undefined && now.lease !== 0n)
    return wanted === undefined || equalBytes(wanted.value, now.value) ? "leave" : "hasLease";
  return wanted === undefined && !prunes ? "keep" : "write";
}

/** With the empty prefix, a user with rights on one folder compares only the keys from the first name to the last. */
async function comparedRange(client: Client, { prefix, file, prunes }: ImportRequest): Promise<RequestRange> {
  const [first] = file.entries;
  if (prefix.length > 0 || prunes || first === undefined || (await mayReadAll(client))) return rangeOfPrefix(prefix);
  return { key: first.name, rangeEnd: keyAfter((file.entries.at(-1) ?? first).name) };
}

/** Only reads. @throws the errors of the client. */
export function planImport(client: Client, request: ImportRequest, options: ReadOptions = {}): Promise<ImportPlan> {
  const { prefix, file, prunes, txnOpsMax } = request;
  function* wantedKeys(): Generator<KeyValue, void> {
    for (const { name, value } of file.entries) yield { ...newKeyValue(), key: concatBytes([prefix, name]), value };
  }
  return againAfterCompaction(async () => {
    const range = await comparedRange(client, request);
    const { clusterId, revision: basis } = await readHead(client, options.signal, range.key);
    const skipped: Skipped[] = [];
    let kept = 0;
    const writes = await differencesOf(wantedKeys(), readKeys(client, range, basis, options), (difference) => {
      const verdict = decide(difference, prunes);
      if (verdict === "hasLease") skipped.push({ ...difference, why: verdict });
      if (verdict === "keep") kept += 1;
      return verdict === "write";
    });
    // Only the cluster knows its limit of a request. With the largest value first, it refuses before any write.
    const oversize = (one: KeyDifference): number => Math.max(txnBytesOf(one), batchBytesMax);
    writes.sort((a, b) => oversize(b) - oversize(a));
    return { clusterId, basis, transactions: toTransactions(writes, txnOpsMax), skipped, kept };
  });
}
