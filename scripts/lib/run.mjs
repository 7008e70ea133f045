// Helpers for scripts: runs programs with a timeout, and parses the command line.
import { spawn } from "node:child_process";
import { constants } from "node:os";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { parseArgs } from "node:util";

// Each script imports this file.
const [major, minor] = process.versions.node.split(".").map(Number);
if (major < 26 || (major === 26 && minor < 15)) {
  console.error(`Quorate needs Node 26.15 or later, but this is Node ${process.versions.node}.`);
  process.exit(1);
}

/** The root of the repository. */
export const root = join(import.meta.dirname, "../..");

/** The scripts of the installed tools, for `process.execPath`. On Windows, only a shell can start npm's wrappers. */
export const tools = {
  biome: join(root, "node_modules/@biomejs/biome/bin/biome"),
  depcruise: join(root, "node_modules/dependency-cruiser/bin/dependency-cruiser.mjs"),
  knip: join(root, "node_modules/knip/bin/knip.js"),
  oxlint: join(root, "node_modules/oxlint/bin/oxlint"),
  tsc: join(root, "node_modules/@typescript/native/bin/tsc"),
  vitest: join(root, "node_modules/vitest/vitest.mjs"),
};

/** The process groups that run. They do not get the signals of the terminal. */
const groups = new Set();
const endingSignals = ["SIGINT", "SIGTERM", "SIGHUP"];

function kill(pid) {
  try {
    process.kill(pid, "SIGKILL");
  } catch {
    // It has ended in the meantime.
  }
}

function endWithGroups(signal) {
  for (const pid of groups) kill(-pid);
  process.exit(128 + constants.signals[signal]);
}

/** Lets a signal that ends this script end the group of `child` too. */
function watchGroup(child) {
  if (groups.size === 0) for (const signal of endingSignals) process.on(signal, endWithGroups);
  groups.add(child.pid);
  child.on("close", () => {
    groups.delete(child.pid);
    if (groups.size === 0) for (const signal of endingSignals) process.off(signal, endWithGroups);
  });
}

/**
 * Runs a program until it ends.
 *
 * @param {string} command
 * @param {readonly string[]} args
 * @param {{ cwd?: string, env?: NodeJS.ProcessEnv, capture?: boolean, input?: string,
 * timeoutMs?: number }} [options] capture: return the output instead of printing it.
 * timeoutMs: kill the program and its children after this time, 10 minutes by default.
 * @returns {Promise<{ code: number, output: string, stdout: string }>} `output` is stdout and stderr together. `code`
 * is 127 if the program is missing, 124 after a timeout, and 128 after a signal.
 */
export function run(command, args, options = {}) {
  const { cwd = root, env = process.env, capture = false, input, timeoutMs = 600_000 } = options;
  // In its own process group, a timeout also kills its children. On Windows, it would open a window instead.
  const hasGroup = capture && process.platform !== "win32";
  return new Promise((resolve) => {
    const child = spawn(command, args, {
      cwd,
      env,
      detached: hasGroup,
      stdio: [input === undefined ? "ignore" : "pipe", capture ? "pipe" : "inherit", capture ? "pipe" : "inherit"],
    });
    if (hasGroup && child.pid !== undefined) watchGroup(child);
    let output = "";
    let stdout = "";
    let late = false;
    const timer = setTimeout(() => {
      late = true;
      if (child.pid !== undefined) kill(hasGroup ? -child.pid : child.pid);
    }, timeoutMs);
    child.stdout?.setEncoding("utf8").on("data", (text) => {
      output += text;
      stdout += text;
    });
    child.stderr?.setEncoding("utf8").on("data", (text) => {
      output += text;
    });
    child.on("error", (error) => {
      clearTimeout(timer);
      resolve({ code: 127, output: `${command}: ${error.message}`, stdout: "" });
    });
    child.on("close", (code) => {
      clearTimeout(timer);
      if (late) output += `\n${command}: stopped after ${timeoutMs / 1000} s\n`;
      resolve({ code: late ? 124 : (code ?? 128), output, stdout });
    });
    if (input !== undefined) child.stdin?.end(input);
  });
}

/**
 * Runs a program in this process, as if it had been started directly. A second process could miss signals.
 *
 * @param {string} path from the root
 * @param {readonly string[]} args
 */
export async function become(path, args) {
  process.argv = [process.execPath, join(root, path), ...args];
  await import(pathToFileURL(process.argv[1]).href);
}

/**
 * Reads a command line with Node's `parseArgs`. An unknown option ends the process with 2, and names the known ones.
 *
 * @param {readonly string[]} args
 * @param {readonly string[]} valued names with a value
 * @param {readonly string[]} [bare] names without a value
 * @returns {{ options: Record<string, string | true>, rest: string[] }}
 */
export function readArgs(args, valued, bare = []) {
  const options = Object.fromEntries(valued.map((name) => [name, { type: "string" }]));
  const { values, positionals, tokens } = parseArgs({ args, options, strict: false, tokens: true });
  for (const { name, value, index } of tokens.filter(({ kind }) => kind === "option")) {
    if ((value === undefined ? bare : valued).includes(name)) continue;
    if (valued.includes(name)) fail(`--${name} needs a value`);
    fail(`unknown option ${args[index]}; known: ${[...valued, ...bare].map((one) => `--${one}`).join(" ")}`);
  }
  return { options: { ...values }, rest: positionals };
}

/** @param {string} message @returns {never} */
export function fail(message) {
  process.stderr.write(`${message}\n`);
  process.exit(2);
}

/** @param {number} startedMs a value of performance.now() @returns {string} for example "3.2 s" */
export function since(startedMs) {
  return `${((performance.now() - startedMs) / 1000).toFixed(1)} s`;
}
