import { runStory } from "../stories/run-story.ts";
import { formatTranscript, type Transcript, TranscriptError } from "./file-format.ts";
import { knownFailures } from "./known-failures.ts";
import { OutcomeRecorder } from "./recorder.ts";

/**
 * Runs the story of a transcript, and returns the text that its file must have.
 *
 * A story that the judge rejects gives no text, so recording cannot make it pass. Only `knownFailures` are excepted.
 *
 * @throws TranscriptError with the line of the step that is impossible, or during which the judge rejects the story.
 */
export async function runTranscript(transcript: Transcript): Promise<string> {
  const { path, story, sections } = transcript;
  const knownFailure = knownFailures[path.split(/[/\\]/).slice(-2).join("/")];
  const recorder = new OutcomeRecorder(story.steps.length);
  const ending = await runStory(story, { listener: recorder });
  const fail = (message: string): never => {
    throw new TranscriptError(path, sections[recorder.section]?.line ?? 1, message);
  };
  if (ending.kind !== "failed") {
    if (knownFailure !== undefined) fail(`this known issue no longer breaks the rule "${knownFailure}"`);
  } else if (ending.rule === "error") fail(ending.message);
  else if (ending.rule !== knownFailure)
    fail(`the judge rejects the story by its rule "${ending.rule}": ${ending.message}`);
  return formatTranscript(transcript, recorder.finish(ending));
}
