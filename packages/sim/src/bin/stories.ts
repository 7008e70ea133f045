/** The program behind `npm run stories`. */
import { parseArgs } from "node:util";
import { crc32cUpdate, errorText, utf8Encode } from "@quorate/base";
import { allStories } from "../stories/enumeration.ts";
import { runStory } from "../stories/run-story.ts";
import { parseStory, type Story, storyText } from "../stories/story.ts";
import { exitOnRejections } from "./rejections.ts";

const usage = `usage: npm run stories -- [STORY…] [options]

  STORY          run this story, and print its timeline: "three --rejoin; wipe m1 m2; restart m1 m2 m3"
  --steps N      run all stories with this number of steps (1)
  --match TEXT   only those that match this regular expression
  --part K/N     only part K of N, so that several processes can share them
  --minutes N    start no story after this time; the order is mixed, so the result is an even sample
  --each         also print a line for each story that does not fail

Exit code: 0 when no story has failed, 1 when one has, 2 when the arguments are invalid.`;

interface Request {
  readonly stories: readonly Story[];
  readonly minutes: number;
  readonly detail: "failures" | "endings" | "timelines";
}

const print = (line: string): void => {
  process.stdout.write(`${line}\n`);
};

function countOf(name: string, text: string | undefined, most: number): number {
  if (/^[1-9]\d*$/.test(text ?? "") && Number(text) <= most) return Number(text);
  throw new SyntaxError(`--${name} needs a whole number from 1 to ${most}`);
}

function readRequest(): Request {
  const text = { type: "string" } as const;
  const options = { steps: text, match: text, part: text, minutes: text, each: { type: "boolean" } } as const;
  const { values, positionals } = parseArgs({ options, allowPositionals: true });
  const minutes = values.minutes === undefined ? Number.POSITIVE_INFINITY : countOf("minutes", values.minutes, 10_000);
  if (positionals.length > 0) return { stories: positionals.map(parseStory), minutes, detail: "timelines" };
  const [partText, partsText] = (values.part ?? "1/1").split("/");
  const parts = countOf("part", partsText, 10_000);
  const part = countOf("part", partText, parts);
  const pattern = new RegExp(values.match ?? "");
  const chosen: { readonly story: Story; readonly order: number }[] = [];
  for (const story of allStories(countOf("steps", values.steps ?? "1", 3))) {
    const order = crc32cUpdate(0, utf8Encode(storyText(story))) >>> 0;
    if (order % parts === part - 1 && pattern.test(storyText(story))) chosen.push({ story, order });
  }
  const stories = chosen.sort((a, b) => a.order - b.order).map(({ story }) => story);
  return { stories, minutes, detail: values.each === true ? "endings" : "failures" };
}

async function runAll({ stories, minutes, detail }: Request): Promise<number> {
  const counts = { served: 0, advised: 0, failed: 0 };
  let done = 0;
  for (const story of stories) {
    if (performance.now() > minutes * 60_000) break;
    const ending = await runStory(story, detail === "timelines" ? print : undefined);
    counts[ending.kind] += 1;
    done += 1;
    if (ending.kind === "failed") print(`"${storyText(story)}": ${ending.rule}: ${ending.message}`);
    else if (detail !== "failures") print(`"${storyText(story)}": ${ending.kind}`);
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
