/**
 * Records who made the writes that this member received.
 *
 * Three rules prevent a wrong author:
 *
 * 1. A revision is recorded only if the entry has raised the revision of the store. The outcome cannot tell that: a failed
 *    compare reports the revision of another write, and a request above the quota is refused although it has written.
 * 2. The records end with the member, so a restart, a recovery and a rejoin begin without any. A snapshot keeps them only
 *    if it continues the same timeline.
 * 3. Revisions repeat after a recovery or a restore, also with the same IDs of cluster and member. So each answer names
 *    the timeline of its revision, and tools compare it with that of the member from which they have read the keys.
 */
import type { AuthorsResponse, RevisionAuthor } from "@quorate/api";
import type { Clock } from "@quorate/base";
import { type RaftRequest, RequestKind, type Span, type StateMachine } from "@quorate/state";
import { type Author, newAuthor } from "../requests/author.ts";
import { AuthorRing } from "./author-ring.ts";

const leaseExpiry = newAuthor("lease-expiry");
const memberItself = newAuthor("member");

/** Returns the author of a request that no client has made. Its entry may be signed "root", which says nothing. */
export const authorWithoutClient = ({ kind, extension }: RaftRequest): Author =>
  kind === RequestKind.leaseRevoke && extension !== undefined ? leaseExpiry : memberItself;

/**
 * Identifies the leader that appended the entry of an applied revision, by its term and the checksum of its first request.
 * Two members with the same result have the same log up to that entry.
 *
 * @returns an empty text if the spans do not tell, for example after a snapshot from etcd.
 */
export function timelineOf(spans: readonly Span[], revision: number): string {
  const at = spans.findLastIndex((one) => one.revision > 0 && one.revision < revision);
  const span = spans[at];
  const next = spans[at + 1];
  if (span === undefined || span.markIndex === 0) return "";
  // The lineage drops old spans, and the revision may belong to one of them.
  const endsLater = next === undefined || (next.from === span.to + 1 && next.revision >= revision);
  return endsLater ? `${span.term}-${span.mark.toString(16)}` : "";
}

type State = Pick<StateMachine, "extension" | "store">;

const timelineIn = ({ extension, store }: State, revision: number): string =>
  revision > store.revision ? "" : timelineOf(extension.lineage.spans, revision);

export class Authors {
  readonly #ring: AuthorRing;
  readonly #clock: Clock;
  /** The revision before the first proposal of this process. Undefined until that is applied. */
  #startRevision: number | undefined;
  #snapshotRevision = 0;

  constructor(clock: Clock, bytesMax: number) {
    this.#clock = clock;
    this.#ring = new AuthorRing(bytesMax);
  }

  get bytes(): number {
    return this.#ring.bytes;
  }

  /** Called after a proposal of this member was applied, with the revisions of the store before and after it. */
  onApplied(author: Author, before: number, after: number): void {
    this.#startRevision ??= before;
    if (after > before) this.#ring.add(after, this.#clock.wallMs(), author);
  }

  onSnapshot(old: State, installed: State): void {
    const { newestRevision } = this.#ring;
    const timeline = timelineIn(old, newestRevision);
    if (timeline === "" || timeline !== timelineIn(installed, newestRevision)) this.#ring.clear();
    this.#snapshotRevision = installed.store.revision;
  }

  find(state: State, revisions: readonly number[]): Omit<AuthorsResponse, "header"> {
    const authorOf = (revision: number): RevisionAuthor => {
      const { author, seconds = 0 } = this.#ring.find(revision) ?? {};
      const { kind = "", user = "", certificate = "", address = "" } = author ?? {};
      return {
        revision,
        timeline: timelineIn(state, revision),
        kind,
        unixSeconds: seconds,
        user,
        certificate,
        address,
      };
    };
    return {
      authors: revisions.map(authorOf),
      startRevision: this.#startRevision ?? state.store.revision,
      evictedRevision: this.#ring.evictedRevision,
      snapshotRevision: this.#snapshotRevision,
    };
  }
}
