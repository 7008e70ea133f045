import { encodeKeyValue, encodeWatchResponse, EventType, type ResponseHeader } from "@quorate/api";
import type { WatchBatch, WatchEvent } from "@quorate/client";
import type { Namespace } from "../namespace.ts";

/** Which events a watcher wants, and how. */
export interface EventFilter {
  readonly withPrevious: boolean;
  readonly skipPuts: boolean;
  readonly skipDeletions: boolean;
}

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

  #encode(filter: EventFilter): Uint8Array[] {
    const fields: Uint8Array[] = [];
    for (const { type, kv, prevKv } of this.#events.filter((event) => passes(event, filter))) {
      const strip = (pair: typeof kv): Uint8Array => encodeKeyValue({ ...pair, key: this.#namespace.strip(pair.key) });
      const event = {
        type: type === "put" ? EventType.PUT : EventType.DELETE,
        kv: strip(kv),
        prevKv: filter.withPrevious && prevKv !== undefined ? strip(prevKv) : undefined,
      };
      fields.push(encodeWatchResponse({ events: [event] }));
    }
    return fields;
  }
}
