import { type History, historyName, noMark, notesOf, type Piece } from "../format/names.ts";

/**
 * Makes pieces from words such as `s5` (a snapshot), `s9<7` (one after the loss of revisions from 7 on) and `6-8`
 * (events). The time of a revision is its number, unless the word ends like `@70`. The word becomes the path.
 */
export function piecesOf(words: string): Piece[] {
  const pieces = words.split(" ").map((path): Piece => {
    const [, first, last, lostFrom = 0, atMs] = /^(?:s|(\d+)-)(\d+)(?:<(\d+))?(?:@(\d+))?$/.exec(path) ?? [];
    const shared = {
      history: "",
      path,
      isEncrypted: false,
      mark: noMark,
      last: Number(last),
      lastMs: Number(atMs ?? last),
    };
    if (first === undefined) return { ...shared, kind: "snapshot", lostFrom: Number(lostFrom), bytes: 0, setup: "" };
    return { ...shared, kind: "events", first: Number(first), firstMs: Number(atMs ?? first) };
  });
  return pieces.sort((a, b) => a.last - b.last || a.lastMs - b.lastMs);
}

/** A bar separates the histories. They belong to the cluster `a`. A word such as `parted-4` is a note. */
export const historiesOf = (words: string): History[] =>
  words.split(" | ").map((text, at) => {
    const names = { name: historyName(at + 1, "a"), number: at + 1, clusterId: "a" };
    const notes = notesOf(
      "",
      text.split(" ").map((word) => `.${word}`),
    );
    return { ...names, pieces: piecesOf(text.replace(/ [a-z]+-\d+/g, "")), unfinished: [], notes, isFolded: false };
  });

export const wordsOf = (pieces: readonly Piece[]): string => pieces.map(({ path }) => path).join(" ");
