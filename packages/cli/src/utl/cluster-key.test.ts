import { X509Certificate } from "node:crypto";
import {
  chmodSync,
  copyFileSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { NodeDisk } from "@quorate/platform";
import { readClusterKey } from "@quorate/platform/cluster-key";
import { afterAll, beforeAll, expect, test } from "vitest";
import { isPosix } from "../../../../tests/support/system.ts";
import { runUtl } from "./main.ts";

const folder = mkdtempSync(join(tmpdir(), "quorate-key-"));
const path = join(folder, "key.pem");

async function run(...args) {
  const parts = [];
  const write = (text) => parts.push(text);
  const code = await runUtl(
    ["cluster-key", ...args],
    { out: write, err: write, variables: {}, drained: async () => undefined },
    new NodeDisk(),
  );
  return { code, text: parts.join("") };
}

beforeAll(() => run("new", path));
afterAll(() => rmSync(folder, { recursive: true }));

test.each([
  ["exists already", ["new", path]],
  ["--out is missing", ["issue", path]],
  ["--user is empty", ["issue", path, "--user=", "--out", join(folder, "out")]],
  ["would overwrite the cluster key", ["issue", path, "--out", folder]],
  ["needs --member NAME and --hosts", ["issue", path, "--member=a", "--out", join(folder, "out")]],
  ["without ports", ["issue", path, "--member=a", "--hosts=a:2380", "--out", join(folder, "out")]],
  ["name either", ["revoke", path]],
  ["name either", ["revoke", path, "--user="]],
  ["name either", ["revoke", path, "--user=app", "--cert=cert.pem"]],
  ["only CAs", ["revoke", path, "--cert", path]],
  ["--step trust", ["rotate", path]],
  ["drop is not the next step", ["rotate", path, "--step=drop"]],
])("a mistake changes nothing: %s", async (message, args) => {
  const before = readFileSync(path, "utf8");
  const { code, text } = await run(...args);
  expect(code).not.toBe(0);
  expect(text).toContain(message);
  expect([readFileSync(path, "utf8"), readdirSync(folder)]).toEqual([before, ["key.pem"]]);
});

const at = (...names) => join(folder, ...names);
const issue = (out, ...args) => run("issue", path, "--out", at(out), ...args);
const contents = (out) => readdirSync(at(out)).map((name) => readFileSync(at(out, name), "utf8"));

test("issue overwrites no file of another program, cluster or member", async () => {
  await run("new", at("other.pem"));
  await run("issue", at("other.pem"), "--user=app", "--out", at("other"));
  await issue("root", "--user=root");
  await issue("member", "--member=a", "--hosts=a");
  const folders = ["other", "member"];
  for (const name of ["ca.pem", "cert.pem", "key.pem"]) {
    mkdirSync(at(`text-${name}`));
    writeFileSync(at(`text-${name}`, name), "precious");
    await issue(`mixed-${name}`, "--user=app");
    copyFileSync(at("other", name), at(`mixed-${name}`, name));
    folders.push(`text-${name}`, `mixed-${name}`);
  }
  for (const out of folders) {
    const before = contents(out);
    expect([(await issue(out, "--user=app")).code, contents(out)], out).toEqual([1, before]);
  }
  expect((await issue("member", "--member=b", "--hosts=b")).text).toContain('belongs to "a"');
  expect((await issue("member", "--member=a", "--hosts=b")).code).toBe(0);
});

test("issue only warns of a colon and of another user's files, and revoke takes the same name", async () => {
  await issue("reused", "--user=app");
  expect(await issue("reused", "--user=system:node:a")).toEqual({
    code: 0,
    text: expect.stringMatching(/^Warning: .*no password.*\nWarning: .*belongs to "app"/),
  });
  expect(new X509Certificate(readFileSync(at("reused", "cert.pem"))).subject).toContain("CN=system:node:a");
  await run("revoke", path, "--user=system:node:a");
  expect(readClusterKey(path)[0].revocations).toMatchObject([{ user: "system:node:a" }]);
});

test("revoke takes both certificates of a member, and none of another cluster", async () => {
  expect((await run("revoke", path, "--cert", at("member"))).text).toMatch(/certificate \w+ and the certificate/);
  expect(await run("revoke", path, "--cert", at("other"))).toEqual({
    code: 1,
    text: expect.stringContaining("has not issued"),
  });
});

test.each([
  [
    ["--user=al", "--user=bo"],
    ["al", "bo"],
  ],
  [["--user=cy, di"], ["cy", "di", "cy, di"]],
])("revoke %j revokes each of %j", async (args, users) => {
  const { text } = await run("revoke", path, ...args);
  expect([...text.matchAll(/the user "(.*?)"/g)].map(([, user]) => user)).toEqual(users);
});

test.runIf(isPosix).each([
  ["644", "600"],
  ["640", "640"],
])("issue replaces a key.pem with the mode %s by one with %s", async (before, after) => {
  chmodSync(at("root", "key.pem"), before);
  const { text } = await issue("root", "--user=root");
  expect([statSync(at("root", "key.pem")).mode.toString(8).slice(-3), text.includes("Warning")]).toEqual([
    after,
    before !== after,
  ]);
});

test.runIf(isPosix)("each step of two rotations names the next one, and cannot be taken twice", async () => {
  for (const generation of [2, 3]) {
    let text = "--step trust";
    for (let step = "trust"; step !== undefined; step = /--step (\w+)/.exec(text)?.[1]) {
      ({ text } = await run("rotate", path, "--step", step));
      expect((await run("rotate", path, "--step", step)).code).toBe(1);
    }
    expect(text).toMatch(new RegExp(`signs with generation ${generation} .*trusts no other`));
  }
  expect((await issue("root", "--user=root")).code).toBe(0);
  expect(statSync(path).mode & 0o777).toBe(0o600);
});

test("a revocation during a step of a rotation stays in the file", async () => {
  const file = at("busy.pem");
  await run("new", file);
  await Promise.all([run("rotate", file, "--step=trust"), run("revoke", file, "--user=gone")]);
  const key = readClusterKey(file);
  expect([key.length, key.flatMap((one) => one.revocations).length]).toEqual([2, 1]);
});
