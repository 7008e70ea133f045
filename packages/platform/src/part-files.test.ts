import { existsSync, mkdtempSync, rmSync, utimesSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { newPartPath } from "./part-files.ts";

const ofEnded = (part) => part.replace(/\d+\.part$/, "2000000000.part");
const ofOtherHost = (part) => ofEnded(part).replace(/-\w{6}(?=-\d+\.part$)/, "-000000");

test.each([
  ["removes the file of an ended process", ofEnded, 0, false],
  ["keeps the file of a running process", (part) => part, 9, true],
  ["removes an idle file whose process ID is in use again", (part) => part, 11, false],
  ["keeps a recent file of another host", ofOtherHost, 9, true],
  ["removes an idle file of another host", ofOtherHost, 11, false],
  ["keeps the file for another path", (part) => ofEnded(part).replace("a.db.", "b.db."), 11, true],
  ["keeps the file of etcdctl", (part) => part.replace(/a\.db\..*/, "a.db.part"), 11, true],
  ["keeps a finished file", (part) => part.replace(/a\.db\..*/, "a.db.20300101"), 11, true],
])("the next save %s", async (_, rename, idleMinutes, isKept) => {
  const folder = mkdtempSync(join(tmpdir(), "quorate-parts-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const earlier = rename(await newPartPath(join(folder, "a.db")));
  const written = new Date(Date.now() - idleMinutes * 60_000);
  writeFileSync(earlier, "");
  utimesSync(earlier, written, written);
  expect(await newPartPath(join(folder, "a.db"))).not.toBe(earlier);
  expect(existsSync(earlier)).toBe(isKept);
});
