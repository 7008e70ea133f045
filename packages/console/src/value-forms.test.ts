import { expect, test } from "vitest";
import { brokenJsonFault, editedValue, formsOf } from "../page/value-forms.ts";

test.for([
  ["a\r\nb", "a\nb", false],
  ["", "", false],
  ["a\rb", "a\\x0db", true],
  ["k8s\0\n\x03Pod\xff", "k8s\\x00\n\\x03Pod\\xff", true],
])("the editor shows %j as %j (read-only: %s)", ([value, text, isBinary]) => {
  const forms = formsOf(btoa(value));
  expect([forms.texts.Text(), forms.isBinary]).toEqual([text, isBinary]);
});

test.for([
  ["a", "a\nb", "a\nb"],
  ["a\r\nb", "a\nnew\nb", "a\r\nnew\r\nb"],
  ["a\r\nb\nc\r\nd\ne\r\n", "new\na\nB\nc\nd\n", "new\r\na\r\nB\nc\r\nd\n"],
])("the editor keeps the line ends of %j in %j", ([original, text, saved]) => {
  expect(atob(editedValue("Text", text, btoa(original)))).toBe(saved);
});

test.for([
  ['{"a":1}', '{"a":1', true],
  ['{"a":1}', "", true],
  ["[1]", "\xff", true],
  ['{"a":1}', "[2]", false],
  ["text", "{", false],
  ["", "{", false],
])("the editor warns before it replaces %j with %j: %s", ([before, after, warns]) => {
  expect(brokenJsonFault(btoa(before), btoa(after)) !== undefined).toBe(warns);
});
