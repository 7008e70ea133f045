/** Copies the keys below a prefix to another cluster, and then all their changes. */
import type { KeyValue } from "@quorate/api";
import { compareBytes, concatBytes, equalBytes, textOfBytes } from "@quorate/base";
import type { Client, WatchEvent } from "@quorate/client";
import { KeysError } from "../errors.ts";
import { batchBytesMax } from "../plan.ts";
import { keyText } from "../quoting.ts";
import { isCompactedError, rangeOfPrefix, readHead, type RequestRange } from "../ranges.ts";
import { type DestinationOptions, MirrorDestination, type MirrorRevision, writeBytesOf } from "./destination.ts";
import type { MirrorWrite } from "./operations.ts";
import { Outages } from "./outages.ts";

const namedKeysMax = 1000;

export interface MirrorOptions extends Omit<DestinationOptions, "range"> {
  readonly prefix: Uint8Array;
  /** Replaces the prefix at the destination. */
  readonly newPrefix: Uint8Array;
  /** Deletes the keys below the new prefix that the source lacks. Otherwise they are named. */
  readonly prunes: boolean;
}

/** An older state must not replace what may be the last copy of newer writes. */
const diverged = (problem: string): KeysError =>
  new KeysError(
    problem,
    "After a restore of the source, the destination may have newer data. Save it, and then start the mirror again.",
  );

export class Mirror {
  /** The number of keys that were written or deleted. */
  count = 0;
  readonly #source: Client;
  readonly #outages: Outages;
  readonly #destination: MirrorDestination;
  readonly #options: MirrorOptions;
  readonly #range: Required<RequestRange>;
  /** Waiting revisions share a transaction, so that a link with a long delay keeps up. */
  #batch = { revisions: [] as MirrorRevision[], keys: new Set<string>(), bytes: 0 };
  /** The source has had this revision. */
  #seen = 0;
  /** The destination has got all changes up to this revision. */
  #copied = 0;

  constructor(source: Client, destination: Client, options: MirrorOptions) {
    this.#source = source;
    this.#outages = new Outages(source, "source", options.report);
    this.#destination = new MirrorDestination(destination, { ...options, range: rangeOfPrefix(options.newPrefix) });
    this.#options = options;
    this.#range = rangeOfPrefix(options.prefix);
  }

  /**
   * Runs until an error that waiting cannot cure. Both clusters must answer at the start.
   *
   * @param startRevision copies only the changes from this revision on.
   */
  async run(startRevision?: number): Promise<void> {
    const { report, prunes } = this.#options;
    await readHead(this.#source, undefined, this.#range.key);
    await this.#destination.open();
    if (!this.#destination.mayRead) {
      const problem = "the user may not read the destination";
      if (prunes) throw new KeysError(`--prune is not possible: ${problem}`, "Grant it readwrite for the prefix.");
      report(`Warning: ${problem}, so the mirror cannot find deleted keys, or keep late writes out.`);
    }
    if (startRevision !== undefined) return await this.#follow(startRevision);
    for (;;) {
      try {
        return await this.#follow((await this.#copy()) + 1);
      } catch (error) {
        if (!isCompactedError(error)) throw error;
        report("Warning: the source has compacted revisions before they were copied. Comparing all keys again.");
      }
    }
  }

  /** Returns the writes for a change of the source. */
  #writesOf(key: Uint8Array, value: Uint8Array | undefined): MirrorWrite[] {
    const { prefix, newPrefix, report } = this.#options;
    const newKey = concatBytes([newPrefix, key.subarray(prefix.length)]);
    if (newKey.length > 0) return [{ key: newKey, value }];
    report(`Warning: the key ${keyText(key)} is not copied, because it is empty without its prefix.`);
    return [];
  }

  async #add(revision: number, writes: readonly MirrorWrite[]): Promise<void> {
    if (writes.length === 0) return;
    const names = writes.map(({ key }) => textOfBytes(key));
    const bytes = writeBytesOf(writes);
    const open = this.#batch;
    const fits = open.keys.size + names.length <= this.#options.opsMax && open.bytes + bytes <= batchBytesMax;
    if (!fits || names.some((name) => open.keys.has(name))) await this.#flush();
    this.#batch.revisions.push({ revision, writes });
    this.#batch.bytes += bytes;
    for (const name of names) this.#batch.keys.add(name);
  }

  async #flush(): Promise<void> {
    const { revisions, keys } = this.#batch;
    this.#batch = { revisions: [], keys: new Set(), bytes: 0 };
    await this.#destination.write(revisions);
    this.count += keys.size;
  }

  /** Returns the current revision of the source. */
  async #head(): Promise<number> {
    const { revision } = await this.#outages.read(() => readHead(this.#source, undefined, this.#range.key));
    if (revision >= this.#seen) return (this.#seen = revision);
    throw diverged(`the source has gone back from revision ${this.#seen} to ${revision}`);
  }

  /** Writes the keys that differ. Returns the revision that was copied. */
  async #copy(): Promise<number> {
    const { prunes, report } = this.#options;
    await this.#flush();
    const revision = await this.#head();
    const existing = this.#destination.keys();
    const next = async (): Promise<KeyValue | undefined> => (await existing.next()).value ?? undefined;
    let isSourceEmpty = true;
    let extras = 0;
    let there = await next();
    const passExtras = async (end?: Uint8Array): Promise<void> => {
      for (; there !== undefined && (end === undefined || compareBytes(there.key, end) < 0); there = await next()) {
        extras += 1;
        if (prunes) await this.#add(revision, [{ key: there.key }]);
        if (extras <= namedKeysMax) report(`${prunes ? "Deleting" : "Only at the destination"}: ${keyText(there.key)}`);
      }
    };
    for await (const kv of this.#outages.keys(this.#range, revision)) {
      isSourceEmpty = false;
      for (const write of this.#writesOf(kv.key, kv.value)) {
        await passExtras(write.key);
        const old = there !== undefined && equalBytes(there.key, write.key) ? there : undefined;
        if (old !== undefined) there = await next();
        if (old?.lease === 0n && equalBytes(old.value, kv.value)) continue;
        if (kv.modRevision > this.#copied) await this.#add(revision, [write]);
        // A restore that raises the revision looks like a compaction, but its keys are old.
        else if (this.#destination.mayRead)
          throw diverged(`the key ${keyText(write.key)} differs, although it was copied`);
      }
    }
    if (prunes && isSourceEmpty && there !== undefined)
      throw new KeysError(
        "the source has no keys, so --prune would delete all keys of the mirror",
        "Check the endpoints and --prefix. If they are right, delete these keys with `quoratectl del`.",
      );
    await passExtras();
    await this.#flush();
    if (extras > 0 && prunes) report(`Keys that were deleted because the source lacks them: ${extras}.`);
    else if (extras > 0)
      report(`Warning: keys that the source lacks, and may have deleted: ${extras}. To delete them, add --prune.`);
    return (this.#copied = revision);
  }

  async #follow(startRevision: number): Promise<void> {
    const request = { ...this.#range, startRevision, progressNotify: true };
    const onInterrupted = (error: unknown): void => this.#outages.onFailure(error);
    const options = { joinsBatches: true, announcesStarts: true, onInterrupted };
    for await (const { header, events, isStart } of this.#source.watch(request, options)) {
      this.#outages.onAnswer();
      // The member may only lag.
      if (isStart === true && header.revision < this.#seen) await this.#head();
      await this.#apply(events);
    }
  }

  async #apply(events: readonly WatchEvent[]): Promise<void> {
    // A transaction may delete a key and put it again. The last change counts.
    let writes = new Map<string, MirrorWrite>();
    for (const [at, { type, kv }] of events.entries()) {
      for (const write of this.#writesOf(kv.key, type === "put" ? kv.value : undefined))
        writes.set(textOfBytes(kv.key), write);
      if (events[at + 1]?.kv.modRevision === kv.modRevision) continue;
      this.#seen = Math.max(this.#seen, kv.modRevision);
      await this.#add(kv.modRevision, [...writes.values()]);
      writes = new Map();
    }
    await this.#flush();
    this.#copied = events.at(-1)?.kv.modRevision ?? this.#copied;
  }
}
