import { type Timeline, timelineName, noMark, notesOf, type Segment } from "../format/names.ts";

/**
 * Makes segments from words such as `s5` (a snapshot), `s9<7` (one after the loss of revisions from 7 on) and `6-8`
 * (events). The time of a revision is its number, unless the word ends like `@70`. The word becomes the path.
 */
export function segmentsOf(words: string): Segment[] {
  const segments = words.split(" ").map((path): Segment => {
    const [, first, last, lostFrom = 0, atMs] = /^(?:s|(\d+)-)(\d+)(?:<(\d+))?(?:@(\d+))?$/.exec(path) ?? [];
    const shared = {
      timeline: "",
      path,
      isEncrypted: false,
      mark: noMark,
      last: Number(last),
      lastMs: Number(atMs ?? last),
    };
    if (first === undefined) return { ...shared, kind: "snapshot", lostFrom: Number(lostFrom), bytes: 0, setup: "" };
    return { ...shared, kind: "events", first: Number(first), firstMs: Number(atMs ?? first) };
  });
  return segments.sort((a, b) => a.last - b.last || a.lastMs - b.lastMs);
}

/** A bar separates the timelines. They belong to the cluster `a`. A word such as `parted-4` is a note. */
export const timelinesOf = (words: string): Timeline[] =>
  words.split(" | ").map((text, at) => {
    const names = { name: timelineName(at + 1, "a"), number: at + 1, clusterId: "a" };
    const notes = notesOf(
      "",
      text.split(" ").map((word) => `.${word}`),
    );
    return { ...names, segments: segmentsOf(text.replace(/ [a-z]+-\d+/g, "")), unfinished: [], notes, isFolded: false };
  });

export const wordsOf = (segments: readonly Segment[]): string => segments.map(({ path }) => path).join(" ");
