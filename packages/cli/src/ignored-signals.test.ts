import { expect, test } from "vitest";
import { hasEvidenceOfNohup, looksLikeNohup } from "./ignored-signals.ts";

test.each([
  ["linux", [], true],
  ["linux", [0], false],
  ["linux", [1], false],
  ["linux", [2], false],
  ["darwin", [0], true],
  ["darwin", [0, 1], false],
  ["darwin", [0, 2], false],
  ["win32", [], false],
])("on %s with a terminal at the descriptors %j, SIGHUP is ignored: %s", (platform, terminals, expected) => {
  expect(looksLikeNohup((descriptor) => terminals.includes(descriptor), platform)).toBe(expected);
});

const statusWith = (ignored) => `SigBlk:\t0000000000000001\nSigIgn:\t${ignored}\nSigCgt:\t0000000000010001\n`;

test.each([
  ["/usr/bin/nohup", "", true],
  ["nohup", "", true],
  ["/usr/bin/quoratectl", "", false],
  ["/opt/nohup/job.sh", "", false],
  ["./without-nohup", "", false],
  ["", statusWith("0000000000000001"), true],
  ["", statusWith("000000000000100f"), true],
  ["", statusWith("0000000000001006"), false],
])("the launcher %j and the parent's status %j are evidence of nohup: %s", (launcher, status, expected) => {
  expect(hasEvidenceOfNohup(launcher, status)).toBe(expected);
});
