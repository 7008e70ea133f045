import { EventType, type KeyValue, type ResponseHeader, startWriter, writeKeyValue, type Writer } from "@quorate/api";
import type { WatchBatch, WatchEvent } from "@quorate/client";
import type { Namespace } from "../namespace.ts";

/** Which events a watcher wants, and how. */
export interface EventFilter {
  readonly withPrevious: boolean;
  readonly skipPuts: boolean;
  readonly skipDeletions: boolean;
}

/** The protobuf tags of the events in a `WatchResponse`, and of the fields of an `Event`. */
const tag = { events: 0x5a, type: 0x08, kv: 0x12, prevKv: 0x1a } as const;
/** A buffer takes no further event after this size, because a client that waits for one of them keeps all alive. */
const sharedBytesMax = 32 * 1024;

const passes = ({ type }: WatchEvent, { skipPuts, skipDeletions }: EventFilter): boolean =>
  !(type === "put" ? skipPuts : skipDeletions);

/** Events of one watch of the cluster, which are sent to many watchers. Each form is encoded once. */
export class SharedEventBatch {
  readonly header: ResponseHeader;
  readonly firstRevision: number;
  readonly lastRevision: number;
  readonly #events: readonly WatchEvent[];
  readonly #namespace: Namespace;
  readonly #encoded: (readonly Uint8Array[] | undefined)[] = [];

  constructor({ header, events }: WatchBatch, namespace: Namespace) {
    this.header = header;
    this.#events = events;
    this.#namespace = namespace;
    this.firstRevision = events[0]?.kv.modRevision ?? header.revision + 1;
    this.lastRevision = events.at(-1)?.kv.modRevision ?? header.revision;
  }

  /** A notification that there is no event up to the revision of the header. */
  get isProgress(): boolean {
    return this.#events.length === 0;
  }

  /** Returns the revision of the last event that passes the filter, or 0. */
  lastRevisionOf(filter: EventFilter): number {
    return this.#events.findLast((event) => passes(event, filter))?.kv.modRevision ?? 0;
  }

  /**
   * Returns the events as encoded fields of a `WatchResponse`, one for each event.
   *
   * @param fromRevision omits earlier events.
   */
  fields(filter: EventFilter, fromRevision: number): readonly Uint8Array[] {
    const form = Number(filter.withPrevious) + 2 * Number(filter.skipPuts) + 4 * Number(filter.skipDeletions);
    const fields = (this.#encoded[form] ??= this.#encode(filter));
    if (fromRevision <= this.firstRevision) return fields;
    // Hundreds of watchers can resume within one batch, and must share its bytes too.
    const omitted = this.#events.filter((event) => event.kv.modRevision < fromRevision && passes(event, filter));
    return fields.slice(omitted.length);
  }

  /** A buffer for each event would cost more than its encoding, so neighbours share one. */
  #encode(filter: EventFilter): Uint8Array[] {
    const fields: Uint8Array[] = [];
    const events = this.#events.filter((event) => passes(event, filter));
    // The writer goes backwards.
    while (events.length > 0) {
      const writer = startWriter();
      const marks = [0];
      while (events.length > 0 && -writer.mark() < sharedBytesMax) {
        this.#writeEvent(writer, events.pop() as WatchEvent, filter.withPrevious);
        marks.push(writer.mark());
      }
      const bytes = writer.finish();
      for (let at = 1; at < marks.length; at++)
        fields.push(bytes.subarray(bytes.length + (marks[at] as number), bytes.length + (marks[at - 1] as number)));
    }
    return fields.reverse();
  }

  #writeEvent(writer: Writer, { type, kv, prevKv }: WatchEvent, withPrevious: boolean): void {
    const end = writer.mark();
    if (withPrevious && prevKv !== undefined) this.#writePair(writer, tag.prevKv, prevKv);
    this.#writePair(writer, tag.kv, kv);
    writer.numberField(tag.type, type === "put" ? EventType.PUT : EventType.DELETE);
    writer.uvarint(end - writer.mark());
    writer.uvarint(tag.events);
  }

  #writePair(writer: Writer, pairTag: number, pair: KeyValue): void {
    const end = writer.mark();
    writeKeyValue(writer, { ...pair, key: this.#namespace.strip(pair.key) });
    writer.uvarint(end - writer.mark());
    writer.uvarint(pairTag);
  }
}
