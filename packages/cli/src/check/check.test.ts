import { expect, test } from "vitest";
import { environmentFiles } from "../testing/environment-files.ts";
import { parseEnvironmentFile } from "./environment-file.ts";
import { meantVariable } from "./spelling.ts";
import { parseUnit } from "./unit.ts";

test.each(environmentFiles)("an environment file with %s is read as by systemd", (_, text, variables, ignoredLines) => {
  expect(parseEnvironmentFile(text)).toEqual({ variables, ignoredLines });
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

test("the settings of a unit include its drop-ins, and leave out an optional file that is missing", () => {
  const shown = [
    "LoadState=loaded",
    "MainPID=12",
    "User=quorate",
    'Environment=A=1 "B=x \\"y\\"" C=a=b',
    "EnvironmentFiles=/etc/quorate/member.env (ignore_errors=no)",
    "EnvironmentFiles=/no such/file (ignore_errors=yes)",
    "ExecStart={ path=/usr/bin/quorate ; argv[]=/usr/bin/quorate start }",
  ];
  expect(parseUnit(shown.join("\n"))).toMatchObject({
    variables: { A: "1", B: 'x "y"', C: "a=b" },
    files: ["/etc/quorate/member.env"],
    user: "quorate",
    pid: 12,
    workingDirectory: "/",
    hasOwnCommand: true,
  });
  expect(parseUnit("LoadState=not-found\n")).toBeUndefined();
});
