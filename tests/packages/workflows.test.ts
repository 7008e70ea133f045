import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { parse } from "yaml";
import { scopeOfTest } from "../library/support.ts";
import { realBinary, repositoryRoot, runProgram } from "../support/index.ts";
import { run } from "./install.ts";

const [actionlint, shellcheck] = ["actionlint", "shellcheck"].map((name) => realBinary(name));

test.skipIf(!actionlint || !shellcheck)(
  "the workflows pass actionlint, and the Debian scripts pass shellcheck",
  async () => {
    expect(await run(repositoryRoot, actionlint, "-shellcheck", shellcheck)).toBe("");
    expect(await run(join(repositoryRoot, "deploy/debian"), shellcheck, "postinst", "prerm", "postrm")).toBe("");
  },
);

test.each([
  ["v1.2.3", "1.2.3", 0, "[new](https://example.com/a/b/blob/v1.2.3/docs/a.md#b)\n"],
  ["v1.2.4", "1.2.3", 1, "This commit needs the tag v1.2.3.\n"],
  ["v1.2.4", "1.2.4", 1, "CHANGELOG.md has no section 1.2.4.\n"],
])("the check of the tag %s for the version %s exits with %d", async (tag, version, code, stdout) => {
  const { jobs } = parse(readFileSync(join(repositoryRoot, ".github/workflows/release.yml"), "utf8"));
  const script = jobs.build.steps.find(({ name }) => name?.startsWith("Check the tag")).run;
  const cwd = scopeOfTest().dir();
  writeFileSync(join(cwd, "package.json"), JSON.stringify({ version }));
  writeFileSync(join(cwd, "CHANGELOG.md"), "# Changelog\n## 1.2.3\n[new](docs/a.md#b)\n## 1.2.2\nold\n");
  const env = { GITHUB_REF_NAME: tag, GITHUB_SERVER_URL: "https://example.com", GITHUB_REPOSITORY: "a/b" };
  expect(await runProgram("bash", ["-ec", `${script}cat dist/notes.md`], { cwd, env })).toMatchObject({ code, stdout });
});
