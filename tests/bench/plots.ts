// npm run plots: draws docs/figures/values-cpu.svg from the results that `npm run bench -- --growth --only value-bytes
// --json docs/figures/values.json` has recorded. It measures nothing.
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { repositoryRoot } from "../support/index.ts";
import type { GrowthPoint } from "./growth.ts";
import { linePlot } from "./line-plot.ts";

const folder = join(repositoryRoot, "docs/figures");
const recorded = JSON.parse(readFileSync(join(folder, "values.json"), "utf8")) as GrowthPoint[];
const costs = recorded.filter(({ what }) => what.includes("CPU")).sort((a, b) => a.x - b.x);
const lines = [...new Set(costs.map(({ server }) => server))].map((name) => ({
  name,
  points: costs.filter(({ server }) => server === name).map(({ x, value }) => ({ x, y: value })),
}));
const file = join(folder, "values-cpu.svg");
writeFileSync(file, linePlot({ title: "Server CPU of a put, µs (three members)", xTitle: "bytes of a value", lines }));
console.log(`Wrote ${file}.`);
