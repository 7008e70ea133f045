/** Lists the mutants of a source file, and writes the source with a mutant or with probes. */
import { Instrumenter } from "@stryker-mutator/instrumenter";
import ts from "typescript";

/** A change of one place. It has no offsets, so it can be found again after the file has changed. */
export interface Mutant {
  readonly file: string;
  /** Counted from 1. */
  readonly line: number;
  /** The text of this line, which tells equal expressions apart. */
  readonly context: string;
  readonly kind: string;
  readonly original: string;
  readonly replacement: string;
}

/** A mutant in the current text of its file, at `[start, end)`. */
export interface PlacedMutant extends Mutant {
  readonly start: number;
  readonly end: number;
  /** A `value` is an expression without effects, so a probe can evaluate it together with its replacement. */
  readonly form: "value" | "expression" | "statement" | "block" | "case";
}

/** Stryker's mutators that change decisions and effects. */
const kinds = [
  "ArithmeticOperator",
  "ArrowFunction",
  "AssignmentOperator",
  "BlockStatement",
  "BooleanLiteral",
  "ConditionalExpression",
  "EqualityOperator",
  "LogicalOperator",
  "MethodExpression",
  "UnaryOperator",
  "UpdateOperator",
];

const silent = new Proxy({}, { get: () => () => false }) as ConstructorParameters<typeof Instrumenter>[0];

/** Returns Stryker's mutants of `text`, and one for each statement that only calls a function. */
export async function mutantsOf(file: string, text: string): Promise<PlacedMutant[]> {
  const source = ts.createSourceFile(file, text, ts.ScriptTarget.Latest, true);
  const lines = text.split("\n");
  const nodes = descendants(source);
  const byRange = new Map(nodes.map((node) => [`${node.getStart()}-${node.end}`, node]));
  const offset = (at: { line: number; column: number }): number =>
    source.getPositionOfLineAndCharacter(at.line, at.column);

  // Stryker lists excluded mutants too, and saves the work of writing them into the code.
  const options = { plugins: null, excludedMutations: kinds, ignorers: [] };
  const { mutants } = await new Instrumenter(silent).instrument([{ name: file, content: text, mutate: true }], options);
  const changes = mutants
    .filter(({ mutatorName }) => kinds.includes(mutatorName))
    .map(({ location, mutatorName, replacement }) => {
      const node = byRange.get(`${offset(location.start)}-${offset(location.end)}`);
      if (node === undefined) throw new Error(`${file}:${location.start.line + 1}: no syntax node for a mutant`);
      return { node, kind: mutatorName, replacement };
    });
  for (const node of nodes.filter(isCallStatement)) changes.push({ node, kind: "RemovedCall", replacement: ";" });

  return changes
    .filter(({ node }) => !isLeftOut(node))
    .map(({ node, kind, replacement }) => {
      const start = node.getStart();
      const { line } = source.getLineAndCharacterOfPosition(start);
      const place = { file, line: line + 1, context: lines[line]?.trim() ?? "", start, end: node.end };
      return { ...place, kind, original: node.getText(), replacement, form: formOf(node) };
    });
}

function descendants(node: ts.Node, found: ts.Node[] = []): ts.Node[] {
  found.push(node);
  node.forEachChild((child) => {
    descendants(child, found);
  });
  return found;
}

function callOf(node: ts.Node): ts.CallExpression | undefined {
  if (ts.isExpressionStatement(node) || ts.isAwaitExpression(node)) return callOf(node.expression);
  return ts.isCallExpression(node) ? node : undefined;
}

function isCallStatement(node: ts.Node): boolean {
  const call = ts.isExpressionStatement(node) ? callOf(node) : undefined;
  return call !== undefined && call.expression.kind !== ts.SyntaxKind.SuperKeyword;
}

/** Assertions never fail in correct code. A choice between two words in a text is wording. */
function isLeftOut(node: ts.Node): boolean {
  const isAssertion = (at: ts.Node): boolean => callOf(at)?.expression.getText() === "invariant";
  const isChoiceOfWords = (at: ts.Node): boolean =>
    ts.isConditionalExpression(at) &&
    ts.isTemplateSpan(at.parent) &&
    [at.whenTrue, at.whenFalse].every(ts.isStringLiteral);
  return (
    ts.findAncestor(node, isAssertion) !== undefined || ts.findAncestor(node.parent, isChoiceOfWords) !== undefined
  );
}

function formOf(node: ts.Node): PlacedMutant["form"] {
  if (ts.isBlock(node)) return "block";
  if (ts.isCaseOrDefaultClause(node)) return "case";
  if (!ts.isExpression(node)) return "statement";
  return descendants(node).some(mayHaveEffect) ? "expression" : "value";
}

function mayHaveEffect(node: ts.Node): boolean {
  const { FirstAssignment, LastAssignment, PlusPlusToken, MinusMinusToken } = ts.SyntaxKind;
  if (ts.isBinaryExpression(node)) {
    return node.operatorToken.kind >= FirstAssignment && node.operatorToken.kind <= LastAssignment;
  }
  if (ts.isPrefixUnaryExpression(node) || ts.isPostfixUnaryExpression(node)) {
    return node.operator === PlusPlusToken || node.operator === MinusMinusToken;
  }
  const tests = [ts.isCallLikeExpression, ts.isAwaitExpression, ts.isYieldExpression, ts.isDeleteExpression];
  return ts.isArrowFunction(node) || tests.some((test) => test(node));
}

/** Returns `text` with the mutant in it. */
export function withMutant(text: string, { start, end, form, replacement }: PlacedMutant): string {
  const isExpression = form === "value" || form === "expression";
  return text.slice(0, start) + (isExpression ? `(${replacement})` : replacement) + text.slice(end);
}

/**
 * Returns `text` with a probe for each mutant. The code behaves as before, and reports the mutants that it reaches
 * (see `probes.ts`).
 *
 * @param mutants of this file, by the number that their probe reports.
 */
export function withProbes(text: string, mutants: ReadonlyMap<number, PlacedMutant>): string {
  const outerFirst = [...mutants].sort(([, a], [, b]) => a.start - b.start || b.end - a.end);
  const probes = outerFirst.map(([id, mutant]) => ({ ...probeOf(id, mutant), end: mutant.end }));
  const insertions = [
    ...probes.map(({ end, after }) => ({ at: end, code: after })).reverse(),
    ...probes.map(({ at, before }) => ({ at, code: before })),
  ].sort((a, b) => a.at - b.at);
  return insertions.reduceRight((all, { at, code }) => all.slice(0, at) + code + all.slice(at), text);
}

function probeOf(id: number, mutant: PlacedMutant): { at: number; before: string; after: string } {
  const { start, form, original, replacement } = mutant;
  const reached = `mutantProbes.reached(${id})`;
  switch (form) {
    case "value":
      return { at: start, before: ` mutantProbes.compare(${id}, () => (${replacement}), `, after: ")" };
    case "expression":
      return { at: start, before: `(${reached}, `, after: ")" };
    case "statement":
      return { at: start, before: `{ ${reached}; `, after: "}" };
    case "block":
      return { at: start + 1, before: `${reached};`, after: "" };
    case "case": {
      const label = /^.*?:(?=\s)/s.exec(original)?.[0] ?? "";
      return { at: start + label.length, before: `${reached};`, after: "" };
    }
  }
}
