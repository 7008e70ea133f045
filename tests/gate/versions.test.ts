import { readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { shippedNode } from "../../scripts/gate/node-version.ts";
import { pinnedNodeVersion } from "../../scripts/packing/pinned-node.ts";
import { changesForVersion } from "../../scripts/packing/versions.ts";
import { repositoryRoot } from "../support/index.ts";

const read = (path) => JSON.parse(readFileSync(join(repositoryRoot, path), "utf8"));
const { version } = read("package.json");

test("all files name the version of package.json", () => {
  expect([...changesForVersion(repositoryRoot, version).keys()]).toEqual([]);
});

test("set-version changes each package, the program, the chart and the guides, but no library and no history", () => {
  const changes = changesForVersion(repositoryRoot, "98.76.54");
  const { packages } = JSON.parse(changes.get("package-lock.json"));
  for (const [path, before] of Object.entries(read("package-lock.json").packages)) {
    if (path.includes("node_modules/")) expect(packages[path]).toEqual(before);
    else {
      const manifest = JSON.parse(changes.get(path === "" ? "package.json" : `${path}/package.json`));
      for (const one of [manifest, packages[path]]) {
        const own = Object.entries({ ...one.dependencies, ...one.devDependencies }).filter(([name]) =>
          name.startsWith("@quorate/"),
        );
        expect(new Set([one.version, ...own.map(([, wanted]) => wanted)]), path).toEqual(new Set(["98.76.54"]));
      }
    }
  }
  for (const path of [
    "deploy/chart/Chart.yaml",
    "deploy/kubernetes.yaml",
    "docs/install.md",
    "docs/kubernetes-control-plane.md",
  ]) {
    expect(changes.get(path)).toContain("98.76.54");
    expect(changes.get(path)).not.toContain(version);
  }
  expect(changes.get("packages/base/src/release.ts").match(/^.*98\.76\.54.*$/gm)).toEqual([
    'export const quorateVersion = "98.76.54";',
  ]);
  expect(changes.has("CHANGELOG.md")).toBe(false);
});

test("a release has the major version of Node on which the slow tests run", () => {
  expect(Number.parseInt(pinnedNodeVersion, 10)).toBe(shippedNode);
});
