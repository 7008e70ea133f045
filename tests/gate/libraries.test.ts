import { readFileSync } from "node:fs";
import { expect, test } from "vitest";
import { declaredLibraries, dependsField, oldestGlibc, undeclaredNeeds } from "../../scripts/packing/libraries.ts";

const library = (name: string): string => ` 0x0000000000000001 (NEEDED)             Shared library: [${name}]\n`;
const version = (name: string): string => `  0x0030:   Name: ${name}  Flags: none  Version: 54\n`;

test.each([
  ["declared libraries", library("libatomic.so.1") + library("ld-linux-aarch64.so.1"), []],
  ["another library", library("libz.so.1"), ["libz.so.1"]],
  ["another version of a library", library("libatomic.so.2"), ["libatomic.so.2"]],
  ["old versions of glibc", ["GLIBC_2.3.4", "GLIBC_2.9", "GLIBC_2.28", "GLIBCXX_3.4.21"].map(version).join(""), []],
  ["a newer glibc", version("GLIBC_2.34") + version("GLIBC_2.34"), ["glibc 2.34"]],
])("a release finds what is not declared for a program with %s", (_, lines, needs) => {
  expect(undeclaredNeeds(library("libc.so.6") + lines)).toEqual(needs);
});

test("a listing without any library does not pass the check of a release", () => {
  expect(() => undeclaredNeeds("There is no dynamic section in this file.\n")).toThrow("no library");
});

test("the package declares each library, and the manual names it for the archive", () => {
  const manual = readFileSync(new URL("../../docs/install.md", import.meta.url), "utf8");
  for (const [name, [file]] of Object.entries(declaredLibraries)) {
    expect(dependsField).toContain(name);
    expect(manual).toMatch(new RegExp(`^\\| \`${RegExp.escape(file)}\`.*\\| \`${RegExp.escape(name)}\` \\|$`, "m"));
  }
  expect(manual).toContain(`glibc ${oldestGlibc} or later`);
});
