import { equalBytes, type LogIndex, utf8Encode } from "@quorate/base";
import { decodeKeyValue, type MvccStore } from "@quorate/mvcc";
import type { GlobalLog } from "./global-log.ts";
import type { MemberLog } from "../machine/member-log.ts";
import { type KeyValueModel, modelKeyOf } from "./key-value-model.ts";
import { check, type CheckId } from "./violation.ts";

/** Number of entries between two checks of an earlier revision. */
const pastEvery = 16;
const everything = { key: Uint8Array.of(0), rangeEnd: Uint8Array.of(0) };

/**
 * I4: all members apply the same entry at the same index, and have the same state afterwards. The check compares
 * changed keys with the model.
 *
 * I14 is checked here as well: each writing transaction increases the revision by exactly one.
 */
export class StateMachineSafety {
  readonly #globalLog: GlobalLog;
  readonly #model: KeyValueModel;

  constructor(globalLog: GlobalLog, model: KeyValueModel) {
    this.#globalLog = globalLog;
    this.#model = model;
  }

  /** The member considers the entries after `from` up to `to` committed. */
  onCommitted(name: string, log: MemberLog, from: LogIndex, to: LogIndex): void {
    for (let index = Math.max(from, log.written.base) + 1; index <= to; index++) {
      const committed = this.#globalLog.committed(index);
      const term = log.termAt(index);
      check(
        committed !== undefined && committed.term === term,
        "I4",
        () =>
          `${name} takes entry ${index} of term ${term} for committed; committed was that of term ${committed?.term}`,
      );
    }
  }

  /** The member has applied the entries after `from` up to `to`. */
  onApplied(name: string, store: MvccStore, from: LogIndex, to: LogIndex): void {
    this.#checkRevision(name, store, to);
    for (let index = from + 1; index <= to; index++) {
      for (const key of this.#model.changedBy(index)) this.#checkKey(name, store, key, index);
    }
    if (to % pastEvery === 0) this.#checkPast(name, store, to);
  }

  /** I17: every revision from the last compaction on can be read, and is unchanged. */
  #checkPast(name: string, store: MvccStore, applied: LogIndex): void {
    const oldest = Math.max(1, store.compactRevision);
    const spread = store.revision - oldest + 1;
    const revision = applied % (2 * pastEvery) === 0 ? oldest : oldest + ((applied * 7919) % spread);
    this.#compare(name, store, revision, "I17");
  }

  #checkRevision(name: string, store: MvccStore, applied: LogIndex): void {
    const expected = this.#model.revisionAt(applied);
    check(
      store.revision === expected,
      "I14",
      () => `${name} is at revision ${store.revision} after applying ${applied}, where it is to be ${expected}`,
    );
    const compacted = this.#model.compactRevisionAt(applied);
    check(
      store.compactRevision === compacted,
      "I17",
      () =>
        `${name} is compacted to ${store.compactRevision} after applying ${applied}, where it is to be ${compacted}`,
    );
  }

  #checkKey(name: string, store: MvccStore, key: string, index: LogIndex): void {
    const expected = this.#model.at(key, store.revision);
    const state = store.state(utf8Encode(key));
    if (expected === undefined || expected.version === 0) {
      check(state === undefined, "I4", () => `${name} still has key ${key} after entry ${index} deleted it`);
      return;
    }
    const kv = state === undefined ? undefined : decodeKeyValue(store.row(state.modRevision, state.modSub));
    const same =
      state !== undefined &&
      state.modRevision === expected.modRevision &&
      state.createRevision === expected.createRevision &&
      state.version === expected.version &&
      kv?.lease === expected.lease &&
      equalBytes(kv.value, expected.value);
    check(same, "I4", () => `${name} has another state of key ${key} after entry ${index}: ${JSON.stringify(state)}`);
  }

  /** Compares the whole store with the model, after a start or the installation of a snapshot. */
  checkAll(name: string, store: MvccStore, applied: LogIndex): void {
    this.#checkRevision(name, store, applied);
    this.#compare(name, store, store.revision, "I4");
    this.#checkPast(name, store, applied);
  }

  #compare(name: string, store: MvccStore, revision: number, invariant: CheckId): void {
    const found = store.range({ ...everything, revision });
    const expected = this.#model.range("\0", "\0", revision);
    check(found.kind === "ok", invariant, () => `${name} cannot read revision ${revision}: ${found.kind}`);
    check(
      found.rows.length === expected.length,
      invariant,
      () => `${name} holds ${found.rows.length} keys at revision ${revision}, and ${expected.length} are right`,
    );
    for (const [i, row] of found.rows.entries()) {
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
      check(same, invariant, () => `${name} has another state of key ${modelKeyOf(kv.key)} at revision ${revision}`);
    }
  }
}
