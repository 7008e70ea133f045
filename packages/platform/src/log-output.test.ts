import { chmodSync, mkdtempSync, readdirSync, rmSync, statSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { isPosix } from "../../../tests/support/system.ts";
import { openFollowed } from "./followed-file.ts";
import { openLogOutput } from "./log-output.ts";

const rotation = { bytesMax: 4, ageMsMax: 0, backupsMax: 0, isLocalTime: false, compresses: true };

/** @param modes of the files that exist, by name. */
function folderWith(modes) {
  const folder = mkdtempSync(join(tmpdir(), "log-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  for (const [name, mode] of Object.entries(modes)) {
    writeFileSync(join(folder, name), "old\n");
    chmodSync(join(folder, name), mode);
  }
  return folder;
}

const modesIn = (folder) => readdirSync(folder).map((name) => statSync(join(folder, name)).mode & 0o777);

test.runIf(isPosix).for([
  ["a new log", openLogOutput, {}, 0o640 & ~process.umask()],
  ["a new audit log", openFollowed, {}, 0o640 & ~process.umask()],
  ["a log that all could read", openLogOutput, { "a.log": 0o644 }, 0o640],
  ["an audit log that all could write", openFollowed, { "a.log": 0o666 }, 0o660],
  ["a private log", openLogOutput, { "a.log": 0o600 }, 0o600],
])("other users cannot read %s", ([, open, before, mode]) => {
  const folder = folderWith(before);
  open(join(folder, "a.log")).close();
  expect(modesIn(folder)).toEqual([mode]);
});

test.runIf(isPosix)(
  "other users cannot read the rotated files of a log, and foreign files keep their mode",
  async () => {
    const names = ["a-2020-01-01T00-00-00.000.log", "a-2020-01-02T00-00-00.000.log.gz", "a.log", "b.log"];
    const folder = folderWith(Object.fromEntries(names.map((name) => [name, 0o644])));
    const output = openLogOutput(join(folder, "a.log"), rotation);
    output.write("new\n");
    await output.tidied;
    output.close();
    expect(modesIn(folder).map((mode) => mode & 0o007)).toEqual([0, 0, 0, 0, 4]);
  },
);
