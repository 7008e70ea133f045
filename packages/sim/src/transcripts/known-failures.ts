/**
 * The transcripts that the judge rejects, each with the rule that it breaks. They are listed here, and not in their files,
 * so that recording cannot add one. docs/reference/known-issues.md must name each of them.
 */
export const knownFailures: Readonly<Record<string, string>> = {
  "known-issues/all-listed-members-are-empty-with-rejoin.txt": "loss",
  "known-issues/damaged-files-of-an-evicted-member.txt": "left-behind",
  "known-issues/old-machine-of-a-moved-member.txt": "loss",
  "known-issues/second-restore-without-a-jump.txt": "stray",
  "known-issues/two-clusters-after-a-restore.txt": "split",
  "known-issues/two-clusters-after-a-second-init.txt": "split",
};
