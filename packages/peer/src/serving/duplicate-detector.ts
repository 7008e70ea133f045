import type { MemberId } from "@quorate/base";

/** The number of earlier processes that are stored for each member. */
const earlierMax = 8;
/** An earlier process must return this often before it counts as running. */
const returnsMin = 2;

interface Seen {
  name: string;
  at: string;
  /** The addresses of earlier processes, by name. */
  readonly earlier: Map<string, string>;
  returns: number;
}

/**
 * Detects that two processes run as the same member. Each process sends its name when it opens a stream.
 *
 * After a restart, a process has a new name, and the old name does not return. But if two processes run, they replace
 * each other's streams, and both names return repeatedly.
 */
export class DuplicateDetector {
  readonly #seen: Map<MemberId, Seen> = new Map();

  /**
   * @param id a member of the cluster.
   * @param name the name of the process.
   * @param at the address of the process, for the log.
   * @returns the addresses of both processes if there are two.
   */
  onStream(id: MemberId, name: string, at: string): readonly string[] | undefined {
    const seen = this.#seen.get(id);
    if (seen === undefined) {
      this.#seen.set(id, { name, at, earlier: new Map(), returns: 0 });
      return undefined;
    }
    if (seen.name === name) return undefined;
    const before = seen.at;
    const isBack = seen.earlier.delete(name);
    seen.earlier.set(seen.name, before);
    seen.name = name;
    seen.at = at;
    if (!isBack) {
      seen.returns = 0;
      const [oldest] = seen.earlier.keys();
      if (seen.earlier.size > earlierMax && oldest !== undefined) seen.earlier.delete(oldest);
      return undefined;
    }
    seen.returns += 1;
    return seen.returns < returnsMin ? undefined : [before, at];
  }
}
