import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, expect, test, vi } from "vitest";
import { NodeDisk } from "./node-disk.ts";

afterEach(() => void vi.restoreAllMocks());

test.each([
  {
    when: "before the new file had its name",
    files: { "db.replaced": "old", new: "new" },
    left: ["db", "new"],
    is: "old",
  },
  { when: "after the new file had its name", files: { "db.replaced": "old", db: "new" }, left: ["db"], is: "new" },
])("on Windows, a database has its name again after a crash in its replacement $when", ({ files, left, is }) => {
  const directory = mkdtempSync(join(tmpdir(), "quorate-windows-"));
  for (const [name, text] of Object.entries(files)) writeFileSync(join(directory, name), text);
  vi.spyOn(process, "platform", "get").mockReturnValue("win32");
  const kind = new NodeDisk().info(join(directory, "db"))?.kind;
  const found = [kind, readdirSync(directory).sort(), readFileSync(join(directory, "db"), "utf8")];
  rmSync(directory, { recursive: true });
  expect(found).toEqual(["file", left, is]);
});
