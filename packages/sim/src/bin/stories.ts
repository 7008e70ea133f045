/** The program behind `npm run stories`. */
import { readFileSync } from "node:fs";
import { parseArgs } from "node:util";
import { crc32cUpdate, errorText, utf8Encode } from "@quorate/base";
import { allStories } from "../stories/enumeration.ts";
import { randomStory } from "../stories/random-story.ts";
import { runStory } from "../stories/run-story.ts";
import { shortenStory } from "../stories/shorten.ts";
import { parseStory, type Story, storyText } from "../stories/story.ts";
import { parseTranscript } from "../transcripts/file-format.ts";
import { exitOnRejections } from "./rejections.ts";

const usage = `usage: npm run stories -- [STORY…] [options]

  STORY          run this story, and print its timeline: "three --rejoin; wipe m1 m2; restart m1 m2 m3"
                 or the path of a transcript: packages/sim/testdata/starts/clone.txt
  --steps N      run all stories with this number of steps, up to 3 (1)
  --seeds COUNT  run this many random stories of four to eight steps, and shorten each that fails
  --from N       first seed (1); the same seed gives the same story
  --quick        do not shorten a random story that fails
  --match TEXT   only those that match this regular expression
  --part K/N     only part K of N, so that several processes can share them
  --minutes N    start no story after this time; the order is mixed, so the result is an even sample
  --each         also print a line for each story that does not fail

Exit code: 0 when no story has failed, 1 when one has, 2 when the arguments are invalid.`;

interface Request {
  readonly stories: readonly Story[];
  readonly minutes: number;
  readonly shortens: boolean;
  readonly detail: "failures" | "endings" | "timelines";
}

const print = (line: string): void => {
  process.stdout.write(`${line}\n`);
};

function countOf(name: string, text: string | undefined, most: number): number {
  if (/^[1-9]\d*$/.test(text ?? "") && Number(text) <= most) return Number(text);
  throw new SyntaxError(`--${name} needs a whole number from 1 to ${most}`);
}

function chooseStories({ steps, seeds, from }: Partial<Record<"steps" | "seeds" | "from", string>>): Iterable<Story> {
  if (seeds === undefined) {
    if (from !== undefined) throw new SyntaxError("--from needs --seeds");
    return allStories(countOf("steps", steps ?? "1", 3));
  }
  if (steps !== undefined) throw new SyntaxError("--steps does not go with --seeds, which decide the number of steps");
  const first = from === "0" ? 0 : countOf("from", from ?? "1", 2 ** 32);
  return Array.from({ length: countOf("seeds", seeds, 1_000_000) }, (_, at) => randomStory(first + at));
}

const storyOf = (word: string): Story =>
  word.endsWith(".txt") ? parseTranscript(word, readFileSync(word, "utf8")).story : parseStory(word);

function readRequest(): Request {
  const text = { type: "string" } as const;
  const flag = { type: "boolean" } as const;
  const options = {
    steps: text,
    seeds: text,
    from: text,
    match: text,
    part: text,
    minutes: text,
    each: flag,
    quick: flag,
  };
  const { values, positionals } = parseArgs({ options, allowPositionals: true });
  const minutes = values.minutes === undefined ? Number.POSITIVE_INFINITY : countOf("minutes", values.minutes, 10_000);
  if (positionals.length > 0)
    return { stories: positionals.map(storyOf), minutes, shortens: false, detail: "timelines" };
  const [partText, partsText] = (values.part ?? "1/1").split("/");
  const parts = countOf("part", partsText, 10_000);
  const part = countOf("part", partText, parts);
  const pattern = new RegExp(values.match ?? "");
  const chosen: { readonly story: Story; readonly order: number }[] = [];
  for (const story of chooseStories(values)) {
    const order = crc32cUpdate(0, utf8Encode(storyText(story))) >>> 0;
    if (order % parts === part - 1 && pattern.test(storyText(story))) chosen.push({ story, order });
  }
  const isRandom = values.seeds !== undefined;
  // Random stories keep the order of their seeds, so that another run can continue where --minutes has ended one.
  if (!isRandom) chosen.sort((a, b) => a.order - b.order);
  return {
    stories: chosen.map(({ story }) => story),
    minutes,
    shortens: isRandom && values.quick !== true,
    detail: values.each === true ? "endings" : "failures",
  };
}

async function printShortened(story: Story, rule: string): Promise<void> {
  const short = await shortenStory(story, async (candidate) => {
    const ending = await runStory(candidate);
    return ending.kind === "failed" && ending.rule === rule;
  });
  print(`  shortened: "${storyText(short)}"`);
}

async function runAll({ stories, minutes, shortens, detail }: Request): Promise<number> {
  const counts = { served: 0, advised: 0, failed: 0 };
  let done = 0;
  for (const story of stories) {
    if (performance.now() > minutes * 60_000) break;
    const ending = await runStory(story, detail === "timelines" ? { print } : {});
    counts[ending.kind] += 1;
    done += 1;
    if (ending.kind === "failed") print(`"${storyText(story)}": ${ending.rule}: ${ending.message}`);
    else if (detail !== "failures") print(`"${storyText(story)}": ${ending.kind}`);
    if (ending.kind === "failed" && shortens) await printShortened(story, ending.rule);
  }
  const endings = Object.entries(counts).map(([kind, count]) => `${count} ${kind}`);
  print(`${done} of ${stories.length} stories: ${endings.join(", ")}`);
  return counts.failed === 0 ? 0 : 1;
}

async function main(): Promise<number> {
  let request: Request;
  try {
    request = readRequest();
  } catch (error) {
    process.stderr.write(`${errorText(error)}\n\n${usage}\n`);
    return 2;
  }
  return await runAll(request);
}

exitOnRejections();
if (process.argv.includes("--help")) print(usage);
else process.exitCode = await main();
