import { execFileSync } from "node:child_process";
import { mkdtempSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { buildSync } from "esbuild";
import { expect, onTestFinished, test } from "vitest";

function install() {
  const dir = mkdtempSync(join(tmpdir(), "quorate-cache-"));
  onTestFinished(() => rmSync(dir, { recursive: true }));
  const contents = `import { runCached } from "./code-cache.ts";
    runCached(import.meta.dirname + "/quoratectl.cjs", undefined, ["node:tls"]);`;
  const stdin = { contents, resolveDir: import.meta.dirname };
  buildSync({ stdin, bundle: true, format: "esm", outfile: join(dir, "main.mjs") });
  const write = (word) => writeFileSync(join(dir, "quoratectl.cjs"), `require("node:fs").writeSync(1, "${word}");`);
  const run = (...flags) =>
    execFileSync(process.execPath, [...flags, join(dir, "main.mjs")], { encoding: "utf8", timeout: 20_000 });
  const cache = () => join(dir, ".cache", readdirSync(join(dir, ".cache")).join());
  write("old");
  return { dir, write, run, cache };
}

test("the code cache is written once, and is not used for another bundle of the same length", () => {
  const { write, run, cache } = install();
  expect(run()).toBe("old");
  const { ino } = statSync(cache());
  expect([run(), statSync(cache()).ino]).toEqual(["old", ino]);
  write("new");
  expect([run(), run()]).toEqual(["new", "new"]);
});

test("a bundle gets the exports of a late module with each kind of import", () => {
  const { dir, run } = install();
  const contents = `import { connect } from "node:tls";
    import("node:tls").then((tls) => console.log(typeof connect, typeof tls.connect));`;
  const options = { bundle: true, platform: "node", supported: { "dynamic-import": false } };
  buildSync({ ...options, stdin: { contents }, outfile: join(dir, "quoratectl.cjs") });
  expect(run()).toBe("function function\n");
});

test("a command replaces a code cache that V8 refuses", () => {
  const { dir, run, cache } = install();
  run();
  const refused = Buffer.concat([readFileSync(join(dir, "quoratectl.cjs")), Buffer.alloc(100)]);
  writeFileSync(cache(), refused);
  expect(run()).toBe("old");
  expect(readFileSync(cache()).equals(refused)).toBe(false);
});

test("a command runs where it cannot write a code cache", () => {
  const { dir, run } = install();
  writeFileSync(join(dir, ".cache"), "");
  expect([run(), run()]).toEqual(["old", "old"]);
});

test("a command runs where it can open a code cache, but neither write nor remove it, as in Yarn's archives", () => {
  const { dir, run } = install();
  const readOnly = 'const fs = require("node:fs"); fs.writeFileSync = fs.rmSync = () => { throw new Error("EROFS"); };';
  writeFileSync(join(dir, "read-only.cjs"), readOnly);
  expect(run("--require", join(dir, "read-only.cjs"))).toBe("old");
});
