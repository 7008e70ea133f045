import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { gunzipSync } from "node:zlib";
import { expect, onTestFinished, test } from "vitest";
import { RotatingFile, type Rotation } from "./rotating-file.ts";

/** Writes each line in another run of the program, one day after the other. Returns the files. */
async function filesAfter(lines: readonly string[], limits: Partial<Rotation>): Promise<Record<string, string>> {
  const dir = mkdtempSync(join(tmpdir(), "rotation-"));
  onTestFinished(() => rmSync(dir, { recursive: true }));
  writeFileSync(join(dir, "a-b.log"), "foreign");
  const rotation = { bytesMax: 4, ageMsMax: 0, backupsMax: 0, isLocalTime: false, compresses: false, ...limits };
  for (const [day, line] of lines.entries()) {
    const file = new RotatingFile(join(dir, "a.log"), rotation, () => Date.UTC(2030, 0, day + 1));
    file.write(line);
    await file.tidied;
    file.close();
  }
  const read = (name: string): string =>
    String(name.endsWith(".gz") ? gunzipSync(readFileSync(join(dir, name))) : readFileSync(join(dir, name)));
  return Object.fromEntries(readdirSync(dir).map((name) => [name.replace("T00-00-00.000", ""), read(name)]));
}

const lines = ["11", "22", "33333", "4", "5555"];
const newest = { "a.log": "5555", "a-b.log": "foreign" };

test("a log file is renamed before it grows too large, and no line is lost or divided", async () => {
  expect(await filesAfter(lines, {})).toEqual({
    ...newest,
    "a-2030-01-03.log": "1122",
    "a-2030-01-04.log": "33333",
    "a-2030-01-05.log": "4",
  });
});

test("renamed log files are compressed, and deleted by their number or their age", async () => {
  expect(await filesAfter(lines, { backupsMax: 2, compresses: true })).toEqual({
    ...newest,
    "a-2030-01-04.log.gz": "33333",
    "a-2030-01-05.log.gz": "4",
  });
  expect(await filesAfter(lines, { ageMsMax: 1000 })).toEqual({ ...newest, "a-2030-01-05.log": "4" });
});
