/** Compares findings with a short form that fits into the rows of a table. */
import { expect } from "vitest";
import type { Finding, Step } from "../finding.ts";

/**
 * The name is `severity code subject`. The other parts are compared only if they are given.
 *
 * A step reads `if CONDITION: on MEMBER: $ COMMAND`, or has its text if it has no command. A line that ends with `…`
 * stands for every line with this beginning.
 */
export type Expected = string | (Details & { readonly name: string; readonly title?: string });

export interface Details {
  readonly evidence?: readonly string[];
  readonly steps?: readonly string[];
}

const nameOf = ({ severity, code, subject }: Finding): string => `${severity} ${code} ${subject}`.trim();

const lineOf = ({ text, command, on, onlyIf }: Step): string =>
  `${onlyIf === undefined ? "" : `if ${onlyIf}: `}${on === undefined ? "" : `on ${on}: `}${command === undefined ? text : `$ ${command}`}`;

function expectLines(lines: readonly string[], expected: readonly string[] | undefined): void {
  if (expected === undefined) return;
  const shortened = lines.map((line, at) => {
    const wanted = expected[at] ?? "";
    return wanted.endsWith("…") && line.startsWith(wanted.slice(0, -1)) ? wanted : line;
  });
  expect(shortened).toEqual(expected);
}

export function expectDetails(actual: Pick<Finding, "evidence" | "steps"> | undefined, expected: Details): void {
  expect(actual).toBeDefined();
  expectLines(actual?.evidence ?? [], expected.evidence);
  expectLines(actual?.steps.map(lineOf) ?? [], expected.steps);
}

/** Expects exactly these findings, in this order. Each one must have a title, evidence and a step with a text. */
export function expectFindings(findings: readonly Finding[], expected: readonly Expected[]): void {
  const rows = expected.map((row) => (typeof row === "string" ? { name: row } : row));
  expect(findings.map(nameOf)).toEqual(rows.map(({ name }) => name));
  for (const [at, finding] of findings.entries()) {
    const { title, evidence, steps } = finding;
    const texts = [title, evidence[0], steps[0]?.text, ...steps.map(({ text }) => text)];
    expect(texts.filter((text) => !text)).toEqual([]);
    expect(title).toBe(rows[at]?.title ?? title);
    expectDetails(finding, rows[at] ?? {});
  }
}

/** The step that moves a data directory away. */
export const moveAway = (dir = '"${DATA_DIR:?}"'): string => `$ [ ! -e ${dir} ] || mv ${dir} ${dir}.old-$(date +%s)`;
/** The step that copies a data directory. */
export const keepCopy = (dir = '"${DATA_DIR:?}"'): string => `$ cp -a ${dir} ${dir}.copy-$(date +%s)`;
