import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { basename, join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { pathRulesOf, whyForbidden } from "./sandbox.ts";
import { pathsOfFiles } from "./sources.ts";
import { shownWords, unitCommandOf } from "./unit-command.ts";
import { parseUnit } from "./unit.ts";

test("the settings of a unit include its drop-ins, its command and its lowest limit of memory", () => {
  const shown = [
    "LoadState=loaded",
    "MainPID=12",
    "User=quorate",
    'Environment=A=1 "B=x \\"y\\"" C=a=b',
    "EnvironmentFiles=/etc/quorate/member.env (ignore_errors=no)",
    "EnvironmentFiles=/no such/*.env (ignore_errors=yes)",
    "ExecStart={ path=/usr/bin/quorate ; argv[]=/usr/bin/quorate start ; ignore_errors=no ; pid=0 }",
    "MemoryMax=infinity",
    "MemoryHigh=1024",
    "LogsDirectory=a b/c",
  ];
  expect(parseUnit(shown.join("\n"), "")).toMatchObject({
    variables: { A: "1", B: 'x "y"', C: "a=b" },
    files: [
      { path: "/etc/quorate/member.env", isOptional: false },
      { path: "/no such/*.env", isOptional: true },
    ],
    user: "quorate",
    pid: 12,
    workingDirectory: "/",
    command: ["/usr/bin/quorate", "start"],
    memoryBytes: 1024,
    providedFolders: ["/var/log/a", "/var/log/b/c"],
  });
  expect(parseUnit("LoadState=not-found\n", "")).toBeUndefined();
});

test.each([
  ["a pattern", "*.env", true, ["10.env", "9.env"]],
  ["a required pattern", "?.env", false, ["9.env"]],
  ["a pattern without a file", "*.conf", true, []],
  ["a required pattern without a file", "*.conf", false, ["*.conf"]],
  ["a missing file", "other", true, []],
  ["a required file that is missing", "other", false, ["other"]],
])("EnvironmentFile= with %s names the files that systemd reads", (_, name, isOptional, expected) => {
  const folder = mkdtempSync(join(tmpdir(), "quorate-unit-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  for (const file of ["9.env", "10.env", ".hidden.env", "9.env.bak"]) writeFileSync(join(folder, file), "");
  expect(pathsOfFiles([{ path: join(folder, name), isOptional }]).map((path) => basename(path))).toEqual(expected);
});

test.each([
  ["ExecStart=etcd --name %H", "etcd --name m1", ["etcd", "--name", "m1"]],
  [
    "ExecStart=etcd \\\n# \"a\" \n  --data-dir=\"/a b/%H\" --c '' 'd e'",
    "etcd --data-dir=/a b/m1 --c  d e",
    ["etcd", "--data-dir=/a b/m1", "--c", "", "d e"],
  ],
  ['ExecStart=etcd "a b"\nExecStart=\nExecStart=etcd a b', "etcd a b", ["etcd", "a", "b"]],
  ['ExecStart=sh -c "etcd --name=\\"$N\\""', 'sh -c etcd --name="$N"', ["sh", "-c", 'etcd --name="$N"']],
])("the command of the unit %j gets its quoted words back", (unitText, shown, words) => {
  expect(shownWords(shown, unitText)).toEqual(words);
});

test.each([
  [["/usr/bin/etcd", "$EMPTY", "$UNSET"], []],
  [
    ["quorate", "start", "$ARGS"],
    ["start", "--a", "b c"],
  ],
  [
    ["/opt/etcd-v3.5.1", "--name=${NAME}", "${ARGS}", "a$$b$NAME"],
    ["--name=m1", "--a 'b c'", "a$b$NAME"],
  ],
  [["/usr/bin/ionice", "-c2", "/usr/bin/etcd", "--a"], ["--a"]],
  [
    ["/bin/bash", "-c", 'GOMAXPROCS=$(nproc) /usr/bin/etcd --name="${NAME}" --b=$NAME'],
    ["--name=m1", "--b=m1"],
  ],
  [["/bin/sh", "-c", "exec quorate start"], ["start"]],
  [["/bin/sh", "-c", "etcd --name=$(hostname)"], undefined],
  [["/bin/sh", "-c", ". /etc/more; etcd"], undefined],
  [["/usr/bin/env", "ETCD_NAME=m2", "etcd"], undefined],
  [["/usr/bin/docker", "run", "--name", "etcd", "image"], undefined],
  [["/usr/local/bin/start-etcd.sh"], undefined],
])("the command %j runs a member with the arguments %j", (words, args) => {
  expect(unitCommandOf(words, { EMPTY: "", NAME: "m1", ARGS: "--a 'b c'" })?.args).toEqual(args);
});

test.each([
  [{}, "/etc/audit.log", "write", undefined],
  [{ ProtectSystem: "full" }, "/etc/quorate/audit.log", "write", "ProtectSystem=full, which makes /etc read-only"],
  [{ ProtectSystem: "full" }, "/etc/quorate/key.pem", "read", undefined],
  [{ ProtectSystem: "full" }, "/etcd/audit.log", "write", undefined],
  [{ ProtectSystem: "yes" }, "/etc/audit.log", "write", undefined],
  [{ ProtectSystem: "full", ReadWritePaths: "-/a /etc/quorate" }, "/etc/quorate/audit.log", "write", undefined],
  [{ ProtectSystem: "strict", ReadWritePaths: "-/var/lib/q" }, "/var/log/q/a", "write", "ProtectSystem=strict"],
  [{ ProtectSystem: "strict", LogsDirectory: "q" }, "/var/log/q/a", "write", undefined],
  [{ ProtectSystem: "strict", BindPaths: "/srv:/data:rbind" }, "/data/m1", "write", undefined],
  [{ ProtectSystem: "strict" }, "/dev/null", "write", undefined],
  [{ ProtectSystem: "strict", PrivateTmp: "yes" }, "/tmp/a", "write", undefined],
  [{ PrivateTmp: "yes" }, "/tmp/key.pem", "read", "PrivateTmp=yes, which hides /tmp"],
  [{ ProtectHome: "yes" }, "/home/q/key.pem", "read", "ProtectHome=yes, which hides /home"],
  [{ ProtectHome: "read-only" }, "/home/q/key.pem", "read", undefined],
  [{ ProtectHome: "no" }, "/home/q/a", "write", undefined],
  [{ ReadWritePaths: "/var", ReadOnlyPaths: "/var/log" }, "/var/log/a", "write", "ReadOnlyPaths=/var/log"],
  [{ InaccessiblePaths: "-/srv" }, "/srv/a", "read", "hides /srv"],
])("a unit with %j decides on %s, to %s it", (properties, path, use, why) => {
  const rules = pathRulesOf((name) => properties[name] ?? "");
  expect(whyForbidden(rules, path, use)).toEqual(why && expect.stringContaining(why));
});
