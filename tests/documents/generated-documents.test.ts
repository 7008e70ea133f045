import { readFileSync } from "node:fs";
import { expect, test } from "vitest";
import { clientReadme } from "../../scripts/packing/client-readme.ts";
import { withTable } from "../../scripts/reference/markdown.ts";

const table = { page: "a.md", name: "flags", head: ["flag"], rows: [["a|b"]] };
const comment = "<!-- npm run reference writes this table: flags -->\n";
const current = `Before\n\n${comment}\n| flag |\n| --- |\n| a\\|b |\n\n| other |\n| --- |\n`;

test.each([
  [
    "has no table yet",
    `Before\n\n${comment}\nAfter\n`,
    `Before\n\n${comment}\n| flag |\n| --- |\n| a\\|b |\n\nAfter\n`,
  ],
  ["has an outdated row", current.replace("a\\|b", "old"), current],
  ["has a row too many", current.replace("b |\n", "b |\n| gone |\n"), current],
  ["is up to date", current, current],
])("a page that %s gets the generated table, and keeps its other text", (_what, page, expected) => {
  expect(withTable(page, table)).toBe(expected);
});

test("a page that has lost the comment of its generated table is an error", () => {
  expect(() => withTable("| flag |\n", table)).toThrow("a.md lacks the line <!--");
});

test.each([
  ["a link to a page", "[`x`](reference/a.md#b)", "`x` (`docs/reference/a.md` in the package `quorate`)"],
  ["a link to a folder", "[x](../examples)", "x (`examples` in the package `quorate`)"],
  ["a link to its own heading", "[x](#keys)", "[x](#keys)"],
  ["a link to a web site", "[x](https://example.org/a)", "[x](https://example.org/a)"],
  ["code that looks like a link", "`f[0](a)`\n```js\nf[0](a);\n```", "`f[0](a)`\n```js\nf[0](a);\n```"],
])("the packed README of the client has no dead link if the guide has %s", (_what, guide, expected) => {
  expect(clientReadme(guide)).toBe(expected);
});

test("each link in the packed README of the client leads to one of its own headings", () => {
  const readme = clientReadme(readFileSync(new URL("../../docs/client.md", import.meta.url), "utf8"));
  const anchors = [...readme.matchAll(/^#+ (.+)$/gm)].map(
    ([, heading = ""]) =>
      `#${heading
        .toLowerCase()
        .replaceAll(/[^\w -]/g, "")
        .replaceAll(" ", "-")}`,
  );
  const targets = [...readme.matchAll(/\]\(([^)\s]+)\)/g)].map(([, target = ""]) => target);
  expect(targets).not.toEqual([]);
  expect(targets.filter((target) => !anchors.includes(target))).toEqual([]);
});
