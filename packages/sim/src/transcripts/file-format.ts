/**
 * A transcript is a story in a text file, with its reason and the recorded outcome of each step:
 *
 * ```
 *   # m1 may have forgotten a write, and m2 is down. So m1 must not vote.
 *   three start
 *   ----
 *   m1, m2, m3 acknowledge w2
 *
 *   put-back m1 copy-1 without m2
 *   ----
 *   m1 is fenced, and waits for m2
 *
 *   end
 *   ----
 *   the story ends without help
 * ```
 *
 * The line above each `----` is a heading: the beginning, a step of `stories/story.ts`, or `end`. Recording replaces the
 * lines below each `----`, and adds a missing `end`. It keeps the comments and empty lines above each heading.
 */
import { errorText } from "@quorate/base";
import { parseStep, parseStory, type Story } from "../stories/story.ts";

const divider = "----";
const endHeading = "end";

export interface TranscriptSection {
  /** The comments and empty lines above the heading. */
  readonly preface: readonly string[];
  readonly heading: string;
  /** The number of the heading's line, from 1. */
  readonly line: number;
}

export interface Transcript {
  readonly path: string;
  readonly story: Story;
  /** The beginning, each step, and the end. */
  readonly sections: readonly TranscriptSection[];
}

/** A transcript is invalid, or its story breaks a rule of the judge. */
export class TranscriptError extends Error {
  override readonly name = "TranscriptError";

  constructor(path: string, line: number, message: string) {
    super(`${path}:${line}: ${message}`);
  }
}

function isHeading(text: string): boolean {
  try {
    return text === endHeading || parseStep(text) !== undefined;
  } catch {
    return false;
  }
}

function sectionsOf(path: string, lines: readonly string[]): TranscriptSection[] {
  const sections: TranscriptSection[] = [];
  let preface: string[] = [];
  for (const [at, text] of lines.entries()) {
    const line = at + 1;
    if (text === "" || text.startsWith("#")) preface.push(text);
    else if (text === divider) {
      if (sections.at(-1)?.line !== at) throw new TranscriptError(path, line, `${divider} needs a step just above it`);
    } else if (lines[at + 1] === divider) {
      sections.push({ preface, heading: text, line });
      preface = [];
    } else if (preface.length > 0 || sections.length === 0 || isHeading(text)) {
      // Recording would take this line for an old outcome, and delete it.
      throw new TranscriptError(path, line, `"${text}" needs a line with ${divider} below it`);
    }
  }
  const stray = lines.findLastIndex((text) => text.startsWith("#")) + 1;
  if (stray > (sections.at(-1)?.line ?? 0)) throw new TranscriptError(path, stray, "a comment needs a step below it");
  return sections;
}

/** @param path names the file in errors. @throws TranscriptError */
export function parseTranscript(path: string, text: string): Transcript {
  const lines = text.split("\n").map((line) => line.trimEnd());
  const sections = sectionsOf(path, lines);
  if (sections.at(-1)?.heading !== endHeading)
    sections.push({ preface: [""], heading: endHeading, line: lines.length });
  const [beginning, ...steps] = sections.slice(0, -1);
  if (beginning === undefined || !/^#\s*\S/.test(lines[0] ?? ""))
    throw new TranscriptError(
      path,
      1,
      "a transcript begins with its reason as a # comment, and then its first cluster",
    );
  const parse = <T>({ heading, line }: TranscriptSection, parser: (text: string) => T): T => {
    try {
      if (heading.includes(";")) throw new SyntaxError(`each step needs its own line, and its own ${divider}`);
      return parser(heading);
    } catch (error) {
      throw new TranscriptError(path, line, errorText(error));
    }
  };
  const story = { ...parse(beginning, parseStory), steps: steps.map((step) => parse(step, parseStep)) };
  return { path, story, sections };
}

/** @param outcomes the lines for each section. */
export function formatTranscript({ sections }: Transcript, outcomes: readonly (readonly string[])[]): string {
  const lines = sections.flatMap(({ preface, heading }, at) => [...preface, heading, divider, ...(outcomes[at] ?? [])]);
  return `${lines.join("\n")}\n`;
}
