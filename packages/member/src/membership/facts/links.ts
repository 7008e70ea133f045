/** The links between other members. A leader hears all followers, but the next election needs their own connections. */
import type { MemberId } from "@quorate/base";
import type { MemberContext } from "../../context.ts";

/** Members get this time to connect to each other after one of them has started. */
const connectMs = 1000;
/** How long a report of missing links is valid. A member sends one at least every four seconds. */
const reportLastsMs = 10_000;

export interface LinkEnd {
  readonly id: MemberId;
  /** When the member at this end connected to the local member. 0 without a connection. */
  readonly sinceMs: number;
  /** The last report of the peers to which this end had no connection. Undefined for etcd. */
  readonly report: { readonly missing: readonly MemberId[]; readonly atMs: number } | undefined;
}

/** A link is cut if both ends run, one reports it as missing, and the other one does not contradict. */
export function isCut(a: LinkEnd, b: LinkEnd, nowMs: number): boolean {
  if (a.sinceMs === 0 || b.sinceMs === 0) return false;
  const oldestMs = Math.max(a.sinceMs + connectMs, b.sinceMs + connectMs, nowMs - reportLastsMs);
  const misses = ({ report }: LinkEnd, { id }: LinkEnd): boolean | undefined =>
    report === undefined || report.atMs < oldestMs ? undefined : report.missing.includes(id);
  const claims = [misses(a, b), misses(b, a)];
  return claims.includes(true) && !claims.includes(false);
}

export class Links {
  readonly #context: MemberContext;
  readonly #reports: Map<MemberId, LinkEnd["report"]> = new Map();

  constructor(context: MemberContext) {
    this.#context = context;
  }

  /** The peers to which this member has no connection. */
  get missing(): MemberId[] {
    const { link, localId, membership } = this.#context;
    return membership.list().flatMap(({ id }) => (id === localId || link.activeSince(id) > 0 ? [] : id));
  }

  onReport(from: MemberId, missing: readonly MemberId[]): void {
    const { clock, membership } = this.#context;
    const known = membership.list().flatMap(({ id }) => (missing.includes(id) ? id : []));
    this.#reports.set(from, { missing: known, atMs: clock.nowMs() });
    for (const id of this.#reports.keys()) if (membership.get(id) === undefined) this.#reports.delete(id);
  }

  /** Returns the running members that have no connection to the member `id`. */
  cutFrom(id: MemberId): MemberId[] {
    const { clock, membership } = this.#context;
    if (this.#reports.size === 0) return [];
    const end = this.#endOf(id);
    const nowMs = clock.nowMs();
    if (end.sinceMs === 0) return [];
    return membership.list().flatMap((one) => (one.id !== id && isCut(end, this.#endOf(one.id), nowMs) ? one.id : []));
  }

  #endOf(id: MemberId): LinkEnd {
    const { link, localId } = this.#context;
    return { id, sinceMs: id === localId ? 0 : link.activeSince(id), report: this.#reports.get(id) };
  }
}
