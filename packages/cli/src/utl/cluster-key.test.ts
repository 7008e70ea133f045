import { mkdtempSync, readdirSync, readFileSync, rmSync, statSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { NodeDisk } from "@quorate/platform";
import { afterAll, beforeAll, expect, test } from "vitest";
import { runUtl } from "./main.ts";

const folder = mkdtempSync(join(tmpdir(), "quorate-key-"));
const path = join(folder, "key.pem");

async function run(...args) {
  const parts = [];
  const write = (text) => parts.push(text);
  const code = await runUtl(
    ["cluster-key", ...args],
    { out: write, err: write, variables: {}, drained: async () => undefined },
    new NodeDisk(),
  );
  return { code, text: parts.join("") };
}

beforeAll(() => run("new", path));
afterAll(() => rmSync(folder, { recursive: true }));

test.each([
  ["exists already", ["new", path]],
  ["--out is missing", ["issue", path]],
  ["--user is empty", ["issue", path, "--user=", "--out", join(folder, "out")]],
  ["would overwrite the cluster key", ["issue", path, "--out", folder]],
  ["--step trust", ["rotate", path]],
  ["drop is not the next step", ["rotate", path, "--step=drop"]],
])("a mistake changes nothing: %s", async (message, args) => {
  const before = readFileSync(path, "utf8");
  const { code, text } = await run(...args);
  expect(code).not.toBe(0);
  expect(text).toContain(message);
  expect([readFileSync(path, "utf8"), readdirSync(folder)]).toEqual([before, ["key.pem"]]);
});

test("each step of two rotations names the next one, and cannot be taken twice", async () => {
  for (const generation of [2, 3]) {
    let text = "--step trust";
    for (let step = "trust"; step !== undefined; step = /--step (\w+)/.exec(text)?.[1]) {
      ({ text } = await run("rotate", path, "--step", step));
      expect((await run("rotate", path, "--step", step)).code).toBe(1);
    }
    expect(text).toMatch(new RegExp(`signs with generation ${generation} .*trusts no other`));
  }
  expect(statSync(path).mode & 0o777).toBe(0o600);
});
