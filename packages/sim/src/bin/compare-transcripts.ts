/**
 * Runs the transcripts in its arguments, and prints `same`, `changed` or `rejected` with each path. It writes no file.
 * The tests for planted bugs and changed timers run this program, and read its output. A changed file is no error here.
 */
import { readFileSync } from "node:fs";
import { parseTranscript, TranscriptError } from "../transcripts/file-format.ts";
import { runTranscript } from "../transcripts/run-transcript.ts";
import { exitOnRejections } from "./rejections.ts";

async function compare(path: string): Promise<string> {
  const text = readFileSync(path, "utf8");
  const transcript = parseTranscript(path, text);
  try {
    return `${(await runTranscript(transcript)) === text ? "same" : "changed"} ${path}`;
  } catch (error) {
    if (error instanceof TranscriptError) return `rejected ${error.message}`;
    throw error;
  }
}

exitOnRejections();
for (const path of process.argv.slice(2)) process.stdout.write(`${await compare(path)}\n`);
