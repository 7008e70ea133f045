/** How the start modes of a member print their help and the errors of their command line. */
import type { UsageOutput } from "@quorate/daemon";
import { type HelpIo, printHelp, printUsageError } from "./help-output.ts";
import { processStreams } from "./process-streams.ts";
import { flagSuggestion } from "./suggestion.ts";

/** @param ownFlags the names of the flags that `command` adds to those of the server. */
export function memberUsage(
  command: string,
  ownFlags: readonly string[] = [],
  io: HelpIo = processStreams,
): UsageOutput {
  return {
    help: (text, inTerminal) => printHelp(io, text, inTerminal),
    error: ({ flag, message }, usage, flags) =>
      printUsageError(io, command, `${message}\n${flagSuggestion(flag, [...ownFlags, ...flags, "help"])}`, usage),
  };
}
