/** Finds the revision at which `history --since` begins. */
import type { Authorship } from "@quorate/doctor";
import { escapeControls } from "@quorate/base";
import { CommandError, Exit } from "../io.ts";

const samplesPerRound = 1000;

/**
 * Returns the revision after the last one that is known to be older than a time. So no change with an unknown time is
 * hidden. It searches with samples, because the members know times only by revision.
 *
 * @throws CommandError if no time is known.
 */
export async function firstRevisionSince(
  timeMs: number,
  newest: number,
  authorsOf: (revisions: readonly number[]) => Promise<ReadonlyMap<number, Authorship>>,
): Promise<number> {
  // The members record whole seconds.
  const secondMs = Math.floor(timeMs / 1000) * 1000;
  // Revision 1 is the empty store.
  let older = 1;
  let newer = newest + 1;
  for (let width = Infinity; newer - older < width && newer - older > 1;) {
    width = newer - older;
    const step = Math.ceil(width / samplesPerRound);
    const samples = Array.from({ length: Math.ceil((width - 1) / step) }, (_, at) => newer - 1 - at * step);
    const authors = await authorsOf(samples);
    for (const [revision, author] of authors)
      if (author.isKnown && author.timeMs >= secondMs) newer = Math.min(newer, revision);
    for (const [revision, author] of authors) if (author.isKnown && revision < newer) older = Math.max(older, revision);
    const last = authors.get(newest);
    if (older === 1 && newer > newest && last?.isKnown === false) {
      const problem = `the times of the revisions are unknown: ${escapeControls(last.reason)}`;
      throw new CommandError(Exit.error, problem, "Give --since a revision, or use --limit.");
    }
  }
  return older + 1;
}
