import { utf8Encode } from "@quorate/base";
import { expect, test } from "vitest";
import { ExtensionState } from "./extension-state.ts";

test("the last write survives a restart, and each entry counts after etcd has used the database", () => {
  const rows = new Map();
  const table = { get: (key) => rows.get(String(key)), put: (key, value) => rows.set(String(key), value) };
  const stampAt = (index) => ({ index, term: 2, revision: 3 });
  const opened = (index) => {
    const extension = new ExtensionState(() => false);
    extension.open(table, 7n, stampAt(index));
    return extension;
  };
  const first = Object.assign(opened(0), { writtenAt: 5 });
  first.lineage.isChanged = true;
  first.write(stampAt(9));
  expect(opened(9).writtenAt).toBe(5);
  table.put(utf8Encode("stamp"), utf8Encode("7 12 2 3"));
  expect(opened(12).writtenAt).toBe(12);
});
