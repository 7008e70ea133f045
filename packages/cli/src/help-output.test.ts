import { MemoryDisk } from "@quorate/base/testing";
import { runServer } from "@quorate/daemon";
import { expect, test } from "vitest";
import { runCtl } from "./ctl/main.ts";
import { fitHelp } from "./help-output.ts";
import { memberUsage } from "./member-usage.ts";
import { FakeIo } from "./testing/fake-io.ts";
import { runUtl } from "./utl/main.ts";

const programs = {
  quorate: (args, io) => runServer(args, {}, memberUsage("quorate", [], io)),
  quoratectl: runCtl,
  quorateutl: (args, io) => runUtl(args, io, new MemoryDisk()),
};

async function run(line: string, to: "terminal" | "pipe") {
  const [program, ...args] = line.split(" ");
  const io = Object.assign(new FakeIo(), { isTerminal: to === "terminal", isOutputTerminal: to === "terminal" });
  return { code: await programs[program](args, io), out: io.output.toString(), err: io.errors };
}

async function commandsOf(line: string): Promise<string[]> {
  const [, list] = /COMMANDS:\n(.*?)\n\n/s.exec((await run(`${line} --help`, "pipe")).out);
  return list.split("\n").map((row) => row.trim().split("  ")[0]);
}

/** Leaves a line for the next prompt. */
const screenOf = async (line: string) =>
  (await run(`${line} --help`, "terminal")).out.split("\n").slice(-24).join("\n");

test.each([
  ["a paragraph", "one two three four five\nsix\nseven\n", "one two three four\nfive six seven\n"],
  ["a row", "  -a  one two three four", "  -a  one two three\n      four"],
  ["a row with a wide gap", "  -a          one two three", "  -a    one two\n        three"],
  ["a row with a long name", "  --long-name  one two", "  --long-name\n        one two"],
  ["an indented line", "A:\n    one two three four", "A:\n    one two three\n    four"],
])("help wraps %s", (_, text, wrapped) => {
  expect(fitHelp(text, 20)).toBe(wrapped);
});

test("each page of help fits 80 columns in a terminal, and keeps all its words", async () => {
  const pages = Object.keys(programs);
  for (const tool of ["quoratectl", "quorateutl"])
    pages.push(...(await commandsOf(tool)).map((one) => `${tool} ${one}`));
  for (const page of pages) {
    const { out } = await run(`${page} --help`, "terminal");
    expect(out.match(/^.{81,}/gm), page).toBeNull();
    const shown = new Set(out.split(/\s+/));
    const lost = (await run(`${page} --help`, "pipe")).out.split(/\s+/).filter((word) => !shown.has(word));
    expect(lost, page).toEqual([]);
  }
});

test.each(["quoratectl", "quorateutl"])("the commands of %s and of its groups stay on the screen", async (tool) => {
  const groups = (await commandsOf(tool)).filter((one) => one.includes(" ")).map((one) => one.split(" ")[0]);
  for (const page of new Set([tool, ...groups.map((group) => `${tool} ${group}`)])) {
    const words = (await commandsOf(page)).flatMap((one) => one.split(" "));
    expect((await screenOf(page)).split(/[\s,]+/), page).toEqual(expect.arrayContaining(words));
  }
});

test("the commands of quorate stay on the screen, and come first in a pipe", async () => {
  expect(await screenOf("quorate")).toMatch(/Usage:.*quorate start.*quorateutl/s);
  expect((await run("quorate --help", "pipe")).out).toMatch(/^Quorate .*\n\nUsage:/);
});

test.each([
  ["quoratectl get", "--prefx", 1, "Error: unknown flag: --prefx", "--prefix"],
  ["quoratectl get", "--count", 1, "Error: unknown flag: --count", "--count-only"],
  ["quoratectl get", "-endpoints=x", 1, "Error: unknown shorthand flag: 'e' in -endpoints=x", "--endpoints"],
  ["quoratectl member", "--endpoint=x", 1, "Error: unknown flag: --endpoint", "--endpoints"],
  ["quoratectl", "--bogus", 1, "Error: unknown flag: --bogus", undefined],
  ["quorateutl snapshot restore", "--DATA_DIR", 1, "Error: unknown flag: --DATA_DIR", "--data-dir"],
  ["quorate", "--datadir=x", 2, "flag provided but not defined: -datadir", "--data-dir"],
  ["quorate", "--name", 2, "flag needs an argument: -name", undefined],
])(
  "%s %s prints its error and a suggestion, and the usage only to a pipe",
  async (command, flag, code, error, meant) => {
    const lines = `${error}\n${meant === undefined ? "" : `Did you mean \`${meant}\`?\n`}`;
    const err = `${lines}Run '${command} --help' for usage.\n`;
    expect(await run(`${command} ${flag}`, "terminal")).toEqual({ code, out: "", err });
    const piped = await run(`${command} ${flag}`, "pipe");
    expect([piped.code, piped.err.slice(0, lines.length)]).toEqual([code, lines]);
    expect(piped.out + piped.err).toMatch(/^usage:$/im);
  },
);
