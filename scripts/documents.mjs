// Checks the Markdown files: the files, headings and npm scripts that they name exist, and their tables are whole.
//
//   node scripts/documents.mjs [--root DIR]
import { readFileSync } from "node:fs";
import { dirname, join, normalize } from "node:path/posix";
import { filesOf } from "./lib/files.mjs";
import { fail, readArgs, root as ownRoot } from "./lib/run.mjs";

const { options } = readArgs(process.argv.slice(2), ["root"]);
const root = typeof options["root"] === "string" ? options["root"] : ownRoot;
const read = (file) => readFileSync(join(root, file), "utf8").replaceAll("\r\n", "\n");
const files = await filesOf(root);
const paths = new Set(files.flatMap((file) => [file, ...parents(file)]));
const { scripts } = JSON.parse(read("package.json"));

function parents(file) {
  const parent = dirname(file);
  return parent === "." ? [] : [parent, ...parents(parent)];
}

/** Returns the anchor of a heading, as Markdown viewers create it. */
const anchorOf = (heading) =>
  heading
    .toLowerCase()
    .replaceAll(/[^\p{L}\p{N}\s_-]/gu, "")
    .trim()
    .replaceAll(/\s/g, "-");

/** Empties the lines of code blocks, so that the other lines keep their numbers. */
const withoutCode = (text) => text.replaceAll(/^ *```.*?^ *```/gms, (block) => block.replaceAll(/.+/g, ""));

const anchors = new Map();
function anchorsIn(file) {
  const known = anchors.get(file);
  if (known !== undefined) return known;
  const text = withoutCode(read(file));
  const found = new Set([...text.matchAll(/^#+ (.+)$/gm)].map(([, heading]) => anchorOf(heading)));
  for (const [, id] of text.matchAll(/<a id="([^"]+)">/g)) found.add(id);
  anchors.set(file, found);
  return found;
}

/**
 * Documents may shorten paths: `peer/context.ts` means packages/peer/src/context.ts, and `loop.ts` any file with this
 * name.
 */
function isFile(name) {
  const [folder, ...rest] = name.split("/");
  const inPackage = `packages/${folder}/src/${rest.join("/")}`;
  return paths.has(name) || paths.has(inPackage) || files.some((file) => file.endsWith(`/${name}`));
}

/** A `|` divides cells even inside backticks, unless it is escaped. */
const cellsOf = (row) =>
  row
    .trim()
    .replaceAll(/^\||(?<!\\)\|$/g, "")
    .split(/(?<!\\)\|/);

const isRow = (line) => line?.trimStart().startsWith("|") === true;
const isDelimiter = (line) => isRow(line) && cellsOf(line).every((cell) => /^\s*:?-+:?\s*$/.test(cell));

function* brokenTablesIn(text) {
  const lines = withoutCode(text).split("\n");
  let columns;
  for (const [i, line] of lines.entries()) {
    if (!isRow(line)) continue;
    const cells = cellsOf(line).length;
    if (!isRow(lines[i - 1])) {
      columns = isDelimiter(lines[i + 1]) ? cells : undefined;
      if (columns === undefined) yield `has rows without a header in line ${i + 1}`;
    } else if (columns !== undefined && cells !== columns) {
      yield `has ${cells} cells in line ${i + 1}, but the header has ${columns}`;
    }
  }
}

function* problemsIn(file) {
  const text = read(file);
  yield* brokenTablesIn(text);
  for (const [, target] of withoutCode(text).matchAll(/\]\(([^)\s]+)\)/g)) {
    if (/^[a-z]+:/.test(target)) continue;
    const [path, anchor] = target.split("#");
    const linked = path === "" ? file : normalize(join(dirname(file), decodeURIComponent(path)));
    if (!paths.has(linked.replace(/\/$/, ""))) yield `links to ${target}, which does not exist`;
    else if (anchor !== undefined && linked.endsWith(".md") && !anchorsIn(linked).has(anchor)) {
      yield `links to ${target}, but ${linked} has no such heading`;
    }
  }
  for (const [, name] of withoutCode(text).matchAll(/`([\w@./-]+\.(?:ts|mjs|cjs|md))`/g)) {
    if (!name.includes("NAME") && !isFile(name)) yield `names ${name}, which does not exist`;
  }
  for (const [, name] of text.matchAll(/npm run ([a-z][\w:-]*)/g)) {
    if (scripts[name] === undefined) yield `names npm run ${name}, which does not exist`;
  }
}

const documents = files.filter((file) => file.endsWith(".md"));
const problems = documents.flatMap((file) => [...problemsIn(file)].map((problem) => `${file} ${problem}`));
if (documents.length === 0) fail("found no documents");
if (problems.length > 0) fail(problems.join("\n"));
console.log(`${documents.length} documents are fine`);
