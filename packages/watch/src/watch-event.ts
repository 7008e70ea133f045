import { RowReader, varintSize, writeVarint } from "@quorate/mvcc";

/**
 * One event for watchers: the encoded field `events` of a `WatchResponse`. All watchers share the encoding.
 *
 * ```
 * 5a len   08 01 (only for a deletion)   12 len kv   1a len prev_kv (only on request)
 * ```
 *
 * Source: etcd's rpc.proto and kv.proto.
 */
export class EncodedEvent {
  /** The key, a character per byte. */
  readonly key: string;
  readonly revision: number;
  readonly isDeletion: boolean;
  /** The encoded `KeyValue` of the change. For a deletion, it has only the key and the revision. */
  readonly kv: Uint8Array;
  /** Returns the previous row of the key. Undefined if there was none, or if it is compacted. */
  readonly #findPrevious: () => Uint8Array | undefined;
  #previous: Uint8Array | undefined | null = null;
  #plain: EventBatch | undefined = undefined;
  #withPrevious: EventBatch | undefined = undefined;

  /** @param row the row in the bucket `key`. For a deletion, it has only the key. */
  constructor(
    key: string,
    row: Uint8Array,
    revision: number,
    isDeletion: boolean,
    findPrevious: () => Uint8Array | undefined,
  ) {
    this.key = key;
    this.revision = revision;
    this.isDeletion = isDeletion;
    this.kv = isDeletion ? withRevision(row, revision) : row;
    this.#findPrevious = findPrevious;
  }

  /** The encoded `KeyValue` before the change. */
  get previous(): Uint8Array | undefined {
    if (this.#previous === null) this.#previous = this.#isCreation ? undefined : this.#findPrevious();
    return this.#previous;
  }

  get #isCreation(): boolean {
    if (this.isDeletion) return false;
    reader.read(this.kv);
    return reader.createRevision === reader.modRevision;
  }

  /**
   * Returns a batch with the events of `batch` and this event. For the same `batch`, all watchers get the same object,
   * so that it is encoded once.
   *
   * @param batch undefined for an empty batch.
   */
  appendTo(batch: EventBatch | undefined, withPrevious: boolean): EventBatch {
    const previous = withPrevious ? this.previous : undefined;
    const last = previous === undefined ? this.#plain : this.#withPrevious;
    if (last !== undefined && last.before === batch) return last;
    const next = new EventBatch(batch, this, last?.field ?? new EventField(this, previous));
    if (previous === undefined) this.#plain = next;
    else this.#withPrevious = next;
    return next;
  }
}

/** Smaller events are joined to parts of about this number and size. Larger ones are sent without a copy. */
const largeEventBytes = 16 * 1024;
const eventsPerPart = 256;
const bytesPerPart = 64 * 1024;
/** A batch with more events keeps only the bytes of older ones. Their objects need about 800 bytes each. */
const listedMax = 10_000;

/** A part of a batch, and the parts before it. */
interface PartList {
  readonly part: Uint8Array;
  readonly before: PartList | undefined;
}

/**
 * Events of one or more whole revisions, which a watcher receives together.
 *
 * Batches are linked lists that share their first events: `{a} ← {a b} ← {a b c}`. So watchers with the same events
 * have the same batch, and its bytes are joined only once.
 *
 * One transaction can delete a million keys. So the bytes are joined while the batch grows, and not all together.
 */
export class EventBatch {
  /** The batch without its last event. Undefined if there is only one event, or if this batch was released. */
  before: EventBatch | undefined;
  /** The last event. */
  readonly event: EncodedEvent;
  readonly field: EventField;
  readonly count: number;
  readonly firstRevision: number;
  /** The size of all events as fields of a `WatchResponse`. */
  readonly byteLength: number;
  /** The size of the events before the last revision. */
  readonly earlierBytes: number;
  /** The complete parts, the last one first. */
  readonly #complete: PartList | undefined;
  /** The events after them, and their bytes once they were needed. */
  readonly #openCount: number;
  readonly #openBytes: number;
  #openPart: Uint8Array | undefined = undefined;

  constructor(before: EventBatch | undefined, event: EncodedEvent, field: EventField) {
    this.before = before;
    this.event = event;
    this.field = field;
    this.count = before === undefined ? 1 : before.count + 1;
    this.firstRevision = before === undefined ? event.revision : before.firstRevision;
    this.byteLength = field.length + (before === undefined ? 0 : before.byteLength);
    this.earlierBytes = before?.event.revision === event.revision ? before.earlierBytes : (before?.byteLength ?? 0);
    const openCount = before === undefined ? 0 : before.#openCount;
    const openBytes = before === undefined ? 0 : before.#openBytes;
    const isLarge = field.length >= largeEventBytes;
    const isFull = isLarge || openCount === eventsPerPart || openBytes >= bytesPerPart;
    const complete = before === undefined ? undefined : isFull ? before.#allParts() : before.#complete;
    this.#complete = isLarge ? { part: field.bytes, before: complete } : complete;
    this.#openCount = isLarge ? 0 : isFull ? 1 : openCount + 1;
    this.#openBytes = isLarge ? 0 : isFull ? field.length : openBytes + field.length;
    // All watchers have the previous event by now. If a part begins with it, the batches before it are not needed.
    if (before !== undefined && before.count > listedMax && openCount < 2) before.before = undefined;
  }

  #allParts(): PartList | undefined {
    if (this.#openCount === 0) return this.#complete;
    this.#openPart ??= this.#openCount === 1 ? this.field.bytes : this.#joinOpen();
    return { part: this.#openPart, before: this.#complete };
  }

  #joinOpen(): Uint8Array {
    const joined = new Uint8Array(this.#openBytes);
    let at = joined.length;
    for (let batch: EventBatch | undefined = this; at > 0 && batch !== undefined; batch = batch.before) {
      at -= batch.field.length;
      batch.field.write(joined, at);
    }
    return joined;
  }

  /** All events as fields of a `WatchResponse`. Each part has whole events. Do not change these bytes. */
  get parts(): readonly Uint8Array[] {
    const parts: Uint8Array[] = [];
    for (let list = this.#allParts(); list !== undefined; list = list.before) parts.push(list.part);
    return parts.reverse();
  }

  /** Returns `parts`, divided before the first event of the last revision. */
  splitParts(): { readonly earlier: readonly Uint8Array[]; readonly last: readonly Uint8Array[] } {
    const earlier: Uint8Array[] = [];
    const last: Uint8Array[] = [];
    let left = this.earlierBytes;
    for (const part of this.parts) {
      // Whole parts keep their identity, by which the server sees that streams share them.
      if (left > 0) earlier.push(left < part.length ? part.subarray(0, left) : part);
      if (left < part.length) last.push(left > 0 ? part.subarray(left) : part);
      left = Math.max(0, left - part.length);
    }
    return { earlier, last };
  }

  /** Returns the batches that end with the first event, the second event, and so on. Above 10,000, older ones are missing. */
  steps(): EventBatch[] {
    const steps: EventBatch[] = [];
    for (let batch: EventBatch | undefined = this; batch !== undefined; batch = batch.before) steps.push(batch);
    return steps.reverse();
  }

  /** The events. If `count` is above 10,000, older ones are missing. */
  get events(): EncodedEvent[] {
    return this.steps().map(({ event }) => event);
  }
}

const reader: RowReader = new RowReader();

/** Adds the field `mod_revision` to a tombstone. */
function withRevision(row: Uint8Array, revision: number): Uint8Array {
  const out = new Uint8Array(row.length + 1 + varintSize(revision));
  out.set(row);
  out[row.length] = 0x18;
  writeVarint(out, row.length + 1, revision);
  return out;
}

const fieldSize = (bytes: Uint8Array): number => 1 + varintSize(bytes.length) + bytes.length;

function putField(out: Uint8Array, from: number, tag: number, bytes: Uint8Array): number {
  out[from] = tag;
  const at = writeVarint(out, from + 1, bytes.length);
  out.set(bytes, at);
  return at + bytes.length;
}

/**
 * An event as a field of a `WatchResponse`. Most events are written straight into a part of their batch, so that their rows
 * are copied only once, and they need no buffer of their own.
 */
export class EventField {
  readonly length: number;
  readonly #event: EncodedEvent;
  readonly #previous: Uint8Array | undefined;
  /** The length without the tag and the length itself. */
  readonly #contentBytes: number;
  #bytes: Uint8Array | undefined = undefined;

  constructor(event: EncodedEvent, previous: Uint8Array | undefined) {
    this.#event = event;
    this.#previous = previous;
    this.#contentBytes =
      (event.isDeletion ? 2 : 0) + fieldSize(event.kv) + (previous === undefined ? 0 : fieldSize(previous));
    this.length = 1 + varintSize(this.#contentBytes) + this.#contentBytes;
  }

  /** The field in memory of its own, which all batches share. */
  get bytes(): Uint8Array {
    if (this.#bytes === undefined) this.write((this.#bytes = new Uint8Array(this.length)), 0);
    return this.#bytes;
  }

  write(out: Uint8Array, from: number): void {
    out[from] = 0x5a;
    let at = writeVarint(out, from + 1, this.#contentBytes);
    if (this.#event.isDeletion) {
      out[at++] = 0x08;
      out[at++] = 0x01;
    }
    at = putField(out, at, 0x12, this.#event.kv);
    if (this.#previous !== undefined) putField(out, at, 0x1a, this.#previous);
  }
}
