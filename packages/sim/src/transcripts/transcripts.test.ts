/** Runs each file of `packages/sim/testdata`. `npm test -- transcripts.test -u` records their outcomes again. */
import { globSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { parseTranscript } from "./file-format.ts";
import { runTranscript } from "./run-transcript.ts";

const folder = join(import.meta.dirname, "../../testdata");
const names = globSync("**/*.txt", { cwd: folder }).map((name) => name.replaceAll("\\", "/"));

test.for(names.sort())("the story of %s has its recorded outcome", async (name) => {
  const path = join(folder, name);
  await expect(await runTranscript(parseTranscript(path, readFileSync(path, "utf8")))).toMatchFileSnapshot(path);
});
