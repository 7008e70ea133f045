import { expect, test } from "vitest";
import { environmentFiles } from "../testing/environment-files.ts";
import { parseEnvironmentFile } from "./environment-file.ts";
import { meantVariable } from "./spelling.ts";

test.each(environmentFiles)(
  "an environment file with %s is read as by systemd",
  (_, text, variables, ignoredLines, swallowedLines = []) => {
    expect(parseEnvironmentFile(Buffer.from(text).toString(), 252)).toEqual({
      variables,
      ignoredLines,
      swallowedLines,
    });
  },
);

test("from systemd 254 on, a backslash does not continue a comment", () => {
  expect(parseEnvironmentFile("# a \\\nA=1\n", 254)).toEqual({
    variables: { A: "1" },
    ignoredLines: [],
    swallowedLines: [],
  });
});

test.each([
  ["a Latin-1 letter in a value", Buffer.from("A=Zürich\n", "latin1")],
  ["UTF-16", Buffer.from("\ufeffA=1\n", "utf16le")],
])("an environment file with %s is refused", (_, bytes) => {
  expect(parseEnvironmentFile(bytes.toString(), 252)).toBeUndefined();
});

test.each([
  ["ETCD_DATADIR", "ETCD_DATA_DIR"],
  ["ECTD_DATA_DIR", "ETCD_DATA_DIR"],
  ["DATA_DIR", "ETCD_DATA_DIR"],
  ["etcd_name", "ETCD_NAME"],
  ["QOURATE_PEERS", "QUORATE_PEERS"],
  ["ETCD_DATA_DIR", undefined],
  ["QUORATE_STARTED_FILE", undefined],
  ["ETCDCTL_DEBUG", undefined],
  ["DEBUG", undefined],
  ["NODE_OPTIONS", undefined],
])("the variable %s is a misspelling of %s", (name, meant) => {
  expect(meantVariable(name)).toBe(meant);
});
