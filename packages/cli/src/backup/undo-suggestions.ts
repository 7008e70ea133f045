/** The deletions that `undo` suggests if it has got no revision. */
import { bytesOfText, escapeControls } from "@quorate/base";
import type { Authorship } from "@quorate/doctor";
import { type Burst, burstsOf, type Deletion, defaultRoot, revisionSpansText, shortKeyText } from "@quorate/keys";
import { keyCountText } from "../invocation.ts";
import { authorTimeText } from "../keys/output.ts";

export const burstsMax = 5;
/** A longer list of revisions would fill the screen. */
const listLengthMax = 4000;

type Authors = ReadonlyMap<number, Authorship>;

function burstLines({ deletions, isOneRequest, namespace }: Burst, authors: Authors): string[] {
  const list = revisionSpansText(deletions.flatMap(({ marks, deleted }) => [...marks, deleted]));
  const begun = deletions.reduce((least, one) => Math.min(least, one.begun), Infinity);
  const author = authors.get(begun);
  const atMs = deletions[0]?.atMs;
  const time = atMs === undefined ? "" : `, at ${authorTimeText(atMs)}`;
  const when =
    author?.isKnown === true ? `, at ${authorTimeText(author.timeMs)} by ${escapeControls(author.by)}` : time;
  if (namespace !== undefined) {
    const { root, name, deleted, isLast } = namespace;
    const place = root === defaultRoot ? "" : ` below ${shortKeyText(bytesOfText(root))}`;
    return [
      `  the namespace ${name}${place} with ${keyCountText(deletions.length)}${when}`,
      `    --namespace ${name}${isLast ? "" : ` --revisions ${deleted}`}`,
    ];
  }
  const keys = deletions.map(({ key }) => key).sort();
  const ends = [...new Set([keys[0], keys.at(-1)])].map((key = "") => shortKeyText(bytesOfText(key))).join(" to ");
  const how = keys.length === 1 ? "" : isOneRequest ? " in one request" : " one by one";
  return [
    `  ${keyCountText(keys.length)}${how}${when}: ${ends}`,
    list.length <= listLengthMax
      ? `    --revisions ${list}`
      : `    --to-revision ${begun - 1} --deleted-only also puts back other deleted keys, so choose a narrow prefix`,
  ];
}

/** Returns two lines for each large deletion: what it was, and the flags that take only it back. */
export function suggestionLines(deletions: readonly Deletion[], authors: Authors): string[] {
  const authorOf = (revision: number): string => {
    const author = authors.get(revision);
    return author?.isKnown === true ? author.by : "";
  };
  return burstsOf(deletions, burstsMax, authorOf).flatMap((burst) => burstLines(burst, authors));
}
