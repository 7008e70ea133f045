import { encodeKeyValue, encodeWatchResponse, EventType, type ResponseHeader } from "@quorate/api";
import type { WatchBatch, WatchEvent } from "@quorate/client";
import type { Namespace } from "../namespace.ts";

/** Which events a watcher wants, and how. */
export interface EventFilter {
  readonly withPrevious: boolean;
  readonly skipPuts: boolean;
  readonly skipDeletions: boolean;
}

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

  /**
   * Returns the events as encoded fields of a `WatchResponse`, one for each event.
   *
   * @param fromRevision omits earlier events.
   */
  fields(filter: EventFilter, fromRevision: number): readonly Uint8Array[] {
    if (fromRevision > this.firstRevision) return this.#encode(filter, fromRevision);
    const form = Number(filter.withPrevious) + 2 * Number(filter.skipPuts) + 4 * Number(filter.skipDeletions);
    this.#encoded[form] ??= this.#encode(filter, 0);
    return this.#encoded[form];
  }

  #encode({ withPrevious, skipPuts, skipDeletions }: EventFilter, fromRevision: number): Uint8Array[] {
    const fields: Uint8Array[] = [];
    for (const { type, kv, prevKv } of this.#events) {
      const isPut = type === "put";
      if (kv.modRevision < fromRevision || (isPut ? skipPuts : skipDeletions)) continue;
      const strip = (pair: typeof kv): Uint8Array => encodeKeyValue({ ...pair, key: this.#namespace.strip(pair.key) });
      const event = {
        type: isPut ? EventType.PUT : EventType.DELETE,
        kv: strip(kv),
        prevKv: withPrevious && prevKv !== undefined ? strip(prevKv) : undefined,
      };
      fields.push(encodeWatchResponse({ events: [event] }));
    }
    return fields;
  }
}
