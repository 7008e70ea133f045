// Starts TypeScript programs of this repository from a script.
import { existsSync } from "node:fs";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { bundle } from "./bundle.mjs";
import { fail, root } from "./run.mjs";

/**
 * Runs a program in this process, as if it had been started directly. A second process could miss signals.
 *
 * @param {string} path of an ES module
 * @param {readonly string[]} args
 */
export async function become(path, args) {
  process.argv = [process.execPath, path, ...args];
  await import(pathToFileURL(path).href);
}

/**
 * Bundles a TypeScript program.
 *
 * @param {string} source path from the root
 * @returns {Promise<string>} the path of the bundle
 */
export async function bundleProgram(source) {
  if (!existsSync(join(root, source))) fail(`${source} does not exist`);
  const program = join(root, "node_modules/.cache/programs", `${source.replaceAll("/", "-").replace(/\.ts$/, "")}.mjs`);
  try {
    await bundle(join(root, source), program);
  } catch (error) {
    fail(`cannot bundle ${source}: ${error instanceof Error ? error.message : String(error)}`);
  }
  process.setSourceMapsEnabled(true);
  return program;
}

/**
 * Bundles a TypeScript program and runs it in this process.
 *
 * @param {string} source path from the root
 * @param {readonly string[]} args
 */
export async function becomeProgram(source, args) {
  await become(await bundleProgram(source), args);
}

/**
 * Bundles a TypeScript module and returns its exports.
 *
 * @param {string} source path from the root
 */
export async function importProgram(source) {
  return await import(pathToFileURL(await bundleProgram(source)).href);
}
