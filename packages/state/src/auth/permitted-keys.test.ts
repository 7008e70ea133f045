import { SeededRandom, utf8Decode, utf8Encode } from "@quorate/base";
import { expect, test } from "vitest";
import { isValidRange, PermittedKeys } from "./permitted-keys.ts";
import { type IntervalNode, intervalTree } from "./interval-tree.ts";

/** `a` is one key, `a-c` a range, and `a-*` has all keys from `a` on. */
function range(text: string) {
  const [key = "", end = ""] = text.split("-");
  return { type: 0, key: utf8Encode(key), rangeEnd: utf8Encode(end.replace("*", "\0")) };
}

function permits(permissions: string, asked: string): boolean {
  const { key, rangeEnd } = range(asked);
  return new PermittedKeys(permissions.split(" ").map(range), () => false).contains(key, rangeEnd);
}

test("a permission is valid if it has a key, and its range is not empty", () => {
  const all = ["a", "a-b", "a-*", "", "-b", "b-b", "b-a", "a-*\0", "b-\x01"];
  expect(all.filter((text) => isValidRange(range(text)))).toEqual(["a", "a-b", "a-*"]);
});

test("a key or a range is permitted exactly if each of its keys has a permission", () => {
  const random = new SeededRandom(1);
  const letters = "abcdefg".split("");
  const ranges = letters.flatMap((from, at) => [from, ...[...letters.slice(at + 1), "*"].map((to) => `${from}-${to}`)]);
  const samples = letters.flatMap((letter) => [letter, `${letter}\0`, `${letter}z`]);
  const has = (text: string, key: string): boolean => {
    const [from = "", to] = text.split("-");
    return to === undefined ? key === from : key >= from && (to === "*" || key < to);
  };
  const wrong: string[] = [];
  for (let round = 0; round < 150; round++) {
    const given = Array.from({ length: 1 + (round % 4) }, () => ranges[random.below(ranges.length)] as string);
    const keys = new PermittedKeys([...given, "g-a"].map(range), () => false);
    for (const asked of [...ranges, "b\0"]) {
      const expected = samples.every((key) => !has(asked, key) || given.some((one) => has(one, key)));
      if (keys.contains(range(asked).key, range(asked).rangeEnd) !== expected) wrong.push(`${given.join()}: ${asked}`);
    }
  }
  expect(wrong).toEqual([]);
});

test("a stored permission without a key permits nothing, and joining two ranges keeps the others", () => {
  expect([permits("-c", "b"), permits("a c e-g f-h", "c"), permits("a c e-g f-h", "e-h")]).toEqual([false, true, true]);
});

test.each([
  ["", "c-a", false],
  ["b-d", "b-a", true],
  ["b-d", "c-c", true],
  ["b-d", "d-a", false],
  ["b-*", "z-a", true],
  ["m-n b-d", "c-a", true],
  ["m-n b-d", "e-a", false],
  ["b-d m-p", "n-c", true],
  ["b-d m-p", "n-b", false],
  ["b-d m-p", "q-c", false],
  ["c-d a-z m-p", "e-d", true],
  ["c-d a-z m-p", "e-c", false],
  ["c-d c-z", "c-c", true],
  ["c-d a-z", "e-e", true],
])("with the permissions '%s', the empty range %s is judged as in etcd's tree", (permissions, asked, expected) => {
  expect(permits(permissions, asked)).toBe(expected);
});

interface ModelNode {
  readonly text: string;
  isRed: boolean;
  parent?: ModelNode | undefined;
  readonly children: (ModelNode | undefined)[];
}

/** RB-INSERT of Cormen et al., §13.3, with its parent pointers and its loop. */
function modelTree(texts: readonly string[], isBefore: (a: string, b: string) => boolean): ModelNode | undefined {
  const top: ModelNode = { text: "", isRed: false, children: [] };
  const link = (parent: ModelNode, side: number, child: ModelNode | undefined): void => {
    parent.children[side] = child;
    if (child !== undefined) child.parent = parent;
  };
  const parentOf = (node: ModelNode): ModelNode => node.parent as ModelNode;
  const sideOf = (node: ModelNode): number => parentOf(node).children.indexOf(node);
  const rotateUp = (node: ModelNode): void => {
    const parent = parentOf(node);
    const side = sideOf(node);
    link(parentOf(parent), sideOf(parent), node);
    link(parent, side, node.children[1 - side]);
    link(node, 1 - side, parent);
  };
  for (const text of texts) {
    let above = top;
    let side = 0;
    for (let next = top.children[0]; next !== undefined; next = above.children[side]) {
      above = next;
      side = isBefore(text, next.text) ? 0 : 1;
    }
    let node: ModelNode = { text, isRed: true, children: [] };
    link(above, side, node);
    while (parentOf(node).isRed) {
      const parent = parentOf(node);
      const grandparent = parentOf(parentOf(node));
      const uncle = grandparent.children[1 - sideOf(parent)];
      grandparent.isRed = true;
      if (uncle?.isRed === true) {
        parent.isRed = uncle.isRed = false;
        node = grandparent;
        continue;
      }
      const middle = sideOf(node) === sideOf(parent) ? parent : node;
      if (middle === node) rotateUp(node);
      rotateUp(middle);
      middle.isRed = false;
      break;
    }
    (top.children[0] as ModelNode).isRed = false;
  }
  return top.children[0];
}

test.each([false, true])(
  "the tree of permissions has the shape of the textbook (sorted by end too: %s)",
  (sortsByEnd) => {
    const random = new SeededRandom(2);
    // `~` stands for an open end.
    const textOf = (node: ModelNode | IntervalNode): string =>
      "text" in node ? node.text : utf8Decode(node.from) + (node.to === undefined ? "~" : utf8Decode(node.to));
    const shape = (node: ModelNode | IntervalNode | undefined): string =>
      node === undefined
        ? "."
        : `(${shape(node.children[0])} ${textOf(node)}${node.isRed ? "!" : ""} ${shape(node.children[1])})`;
    for (let count = 0; count < 40; count++) {
      const texts = Array.from({ length: count }, () => `${"abcdef"[random.below(6)]}${"xyz~"[random.below(4)]}`);
      const spans = texts.map(([from = "", to = ""]) => ({
        from: utf8Encode(from),
        to: to === "~" ? undefined : utf8Encode(to),
      }));
      const model = modelTree(texts, (a, b) => (sortsByEnd ? a < b : a.charAt(0) < b.charAt(0)));
      expect(shape(intervalTree(spans, sortsByEnd))).toBe(shape(model));
    }
  },
);
