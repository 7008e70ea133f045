/** The tables of the documents that come from tables in the code. */
import { findingCodes } from "@quorate/doctor";
import { ownFlags, variableOf } from "@quorate/config";
import { ownMetrics } from "@quorate/server";
import { invariants } from "@quorate/sim";
import type { Table } from "./markdown.ts";

const code = (text: string): string => (text === "" ? "" : `\`${text}\``);
/** Help texts are plain text. This formats the flags in them as code. */
const prose = (help: string): string => help.replaceAll(/--[a-z][a-z-]*/g, code);

export const tables: readonly Table[] = [
  {
    page: "docs/reference/flags.md",
    name: "flags",
    head: ["flag", "variable", "default", "meaning"],
    rows: ownFlags.map(({ name, fallback, help }) => [
      code(`--${name}`),
      code(variableOf(name)),
      code(fallback),
      prose(help),
    ]),
  },
  {
    page: "docs/reference/metrics.md",
    name: "metrics",
    head: ["metric", "type", "labels", "meaning"],
    rows: Object.entries(ownMetrics).map(([name, { type, labels = [], help }]) => [
      code(name),
      type,
      labels.map(code).join(", "),
      prose(help),
    ]),
  },
  ...Object.entries(findingCodes).map(([severity, meanings]) => ({
    page: "docs/reference/doctor.md",
    name: `${severity} codes`,
    head: ["code", "meaning"],
    rows: Object.entries(meanings).map(([name, meaning]) => [code(name), meaning]),
  })),
  {
    page: "docs/internals/invariants.md",
    name: "invariants",
    head: ["ID", "statement", "source", "checked in"],
    rows: Object.entries(invariants).map(([id, { statement, source, files }]) => [
      id,
      statement,
      source,
      files.map((file) => code(`sim/${file}`)).join(", "),
    ]),
  },
];
