import { equalBytes } from "@quorate/base";
import { decodeKeyValue } from "@quorate/mvcc";
import { type KeyValueModel, modelKeyOf } from "./key-value-model.ts";
import { check } from "./violation.ts";

/** A range request with its response. */
export interface ReadFacts {
  readonly from: string;
  readonly to: string;
  readonly rows: readonly Uint8Array[];
  readonly revision: number;
  /**
   * The lowest revision that the response may have: the highest one that any client had seen when the read started, or
   * 0 for a serializable read.
   */
  readonly floor: number;
}

/**
 * I13: a linearizable read returns the state at a revision between its start and its end. The response names the
 * revision, so the model can be read at the same one.
 */
export class Reads {
  readonly #model: KeyValueModel;

  constructor(model: KeyValueModel) {
    this.#model = model;
  }

  onRead(read: ReadFacts): void {
    const { from, to, rows, revision, floor } = read;
    check(revision >= floor, "I13", () => `a read of ${from} answers at revision ${revision}, after ${floor} was seen`);
    check(revision <= this.#model.revision, "I13", () => `a read answers at revision ${revision}, which never was`);
    const expected = this.#model.range(from, to, revision);
    check(
      rows.length === expected.length,
      "I13",
      () => `a read of ${from} at ${revision} gives ${rows.length} keys, and ${expected.length} are right`,
    );
    for (const [i, row] of rows.entries()) {
      const kv = decodeKeyValue(row);
      const want = expected[i];
      const same =
        want !== undefined &&
        modelKeyOf(kv.key) === want.key &&
        kv.modRevision === want.version.modRevision &&
        kv.createRevision === want.version.createRevision &&
        kv.version === want.version.version &&
        kv.lease === want.version.lease &&
        equalBytes(kv.value, want.version.value);
      check(same, "I13", () => `a read of ${from} at ${revision} gives another state of ${modelKeyOf(kv.key)}`);
    }
  }
}
