/**
 * Version 1 of exported files and of the audit log is what 52c47564 wrote. `testdata` has the results of `record` with
 * that build. Never make them again with a later one.
 */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { decodeKeyValue } from "@quorate/api";
import { afterAll, beforeAll, expect, test } from "vitest";
import { clientAs, ctlAs } from "../e2e/support/users.ts";
import { ownBinary, Scope, ServerCluster } from "../support/index.ts";
import { exportedKeys, record } from "./formats.ts";

const scope = new Scope();
afterAll(() => scope.close());

const exportFile = join(import.meta.dirname, "testdata/export-52c47564.json");
const auditFile = join(import.meta.dirname, "testdata/audit-52c47564.jsonl");

let today;
beforeAll(async () => {
  today = await record(scope, "quorate", ownBinary("quoratectl"));
}, 180_000);

/** The form of the fields that differ from run to run. */
const hexId = expect.stringMatching(/^[0-9a-f]{1,16}$/);
const varying = {
  time: expect.stringMatching(/^\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d\.\d{3}Z$/),
  index: expect.any(Number),
  lease: hexId,
  "member-id": hexId,
  "operation-id": expect.any(String),
  "during-operation": expect.any(String),
};

const linesOf = (text: string, reviver?) =>
  text
    .replaceAll(/(?<=127\.0\.0\.1:)\d+/g, "PORT")
    .trimEnd()
    .split("\n")
    .map((line) => JSON.parse(line, reviver));

test("the audit log has each line and field that 52c47564 wrote for the same requests", () => {
  const earlier = linesOf(readFileSync(auditFile, "utf8"), (field, value) => varying[field] ?? value);
  expect(linesOf(today.auditLog)).toMatchObject(earlier);
});

test("export writes the same file as 52c47564, so a file in git shows no difference after an upgrade", () => {
  expect(today.exported).toBe(readFileSync(exportFile, "utf8"));
});

test("import restores each byte from a file that 52c47564 exported", async () => {
  const { members, endpoints } = await ServerCluster.start(scope, { program: "quorate", members: 1 });
  expect(await ctlAs(undefined, members[0], "import", "copy/", exportFile, "--yes")).toMatchObject({ code: 0 });
  const { kvs } = await clientAs(scope, endpoints).range({ key: Uint8Array.of(0), rangeEnd: Uint8Array.of(0) });
  expect(kvs.map(decodeKeyValue).map(({ key, value }) => [Buffer.from(key).toString(), Buffer.from(value)])).toEqual(
    exportedKeys.map(([name, value]) => [`copy/${name}`, value]),
  );
});
