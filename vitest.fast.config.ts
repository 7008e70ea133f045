// The configuration of `npm test`. Loading the packages again for each file would take longer than the tests
// themselves, so the test files of the packages share their modules. A file that mocks a module cannot do that.
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { defineConfig } from "vitest/config";
import base from "./vitest.config.ts";

const root = import.meta.dirname;

function testsOf(name: string): string[] {
  const folder = `packages/${name}/src`;
  const files = readdirSync(join(root, folder), { recursive: true, encoding: "utf8" });
  return files.filter((file) => file.endsWith(".test.ts")).map((file) => `${folder}/${file.replaceAll("\\", "/")}`);
}

const sharing = readdirSync(join(root, "packages"), { withFileTypes: true })
  .flatMap((entry) => (entry.isDirectory() ? testsOf(entry.name) : []))
  .filter((file) => !/\bvi\.(mock|doMock|resetModules)\(/.test(readFileSync(join(root, file), "utf8")));

export default defineConfig({
  test: {
    projects: [
      { ...base, test: { ...base.test, name: "shared", include: sharing, isolate: false } },
      { ...base, test: { ...base.test, name: "isolated", exclude: [...(base.test?.exclude ?? []), ...sharing] } },
    ],
  },
});
