/** tests/e2e/auth-file.test.ts runs the commands. */
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { parse as parseYaml } from "yaml";
import { withMember } from "../../../client/src/testing/test-members.ts";
import { jsonText } from "../quoting.ts";
import { accessChangeLine, applyAccessChange } from "./changes.ts";
import { checkNoLockout, planAccess } from "./plan.ts";
import { readAccessFile } from "./read-file.ts";
import { readAccess } from "./rules.ts";
import { accessJson, accessYaml } from "./write-file.ts";

const parse = (text, prunes = false, path = "a.yaml") => readAccessFile(Buffer.from(text), path, prunes);
const role = (permission) => `roles:\n  r:\n    - ${permission}`;

test("each kind of range and each odd name comes back from an export in JSON and in YAML", async () => {
  const yaml = `roles:
  "007": []
  app:
    - {permission: read, prefix: ""}
    - {permission: write, key: "a b"}
    - {permission: readwrite, prefix: app/}
    - {permission: read, key: b, range-end: d}
    - {permission: read, from-key: "null"}
    - {permission: read, key: {base64: "/w=="}}
users:
  "__proto__": []
  "x:\\n\\u202e": ["007", app, root]
`;
  const rules = await parse(yaml);
  expect(await accessYaml(rules)).toBe(yaml);
  expect(Object.keys(JSON.parse(accessJson(rules)).users)).toEqual(["__proto__", "x:\n\u202e"]);
  expect(await accessYaml(await parse(accessJson(rules), true, "-"))).toBe(yaml);
});

const oddNames = [
  ...[
    "a: b",
    "a:",
    "a #b",
    "a,b",
    "[a]",
    "{a}",
    "'a'",
    '"a"',
    "a\\",
    " a ",
    "- a",
    "? a",
    "*a",
    "&a",
    "!a",
    "---",
    "<<",
  ],
  ...["no", "No", "y", "off", "true", "null", "~", "007", "0o7", "1e3", "1:30", ".inf", "2001-01-01", "="],
  ...["a\nb", "a\n", "a\r\n", "\t", "\0", "\x1b[2J", "\x85", "\u2028", "\ufeff", "größe", "鍵", "🔑"],
  // YAML needs another syntax for a name that is written with more than 1,024 characters.
  ...["a".repeat(1025), "\u202e".repeat(200), "long text ".repeat(20)],
];

test.each(oddNames.map((name) => [jsonText(name).slice(0, 20), name]))(
  "the name %s comes back from an export in YAML, also with parsers that know types",
  async (_, name) => {
    const file = { roles: { [name]: [{ permission: "read", key: name }] }, users: { [name]: [name] } };
    const rules = await parse(JSON.stringify(file), true, "a.json");
    const yaml = await accessYaml(rules);
    expect(await parse(yaml)).toEqual(rules);
    for (const version of ["1.1", "1.2"]) {
      const { roles, users } = Object.fromEntries(parseYaml(yaml, { version, mapAsMap: true }));
      expect([...roles]).toEqual([[name, [new Map(Object.entries(file.roles[name][0]))]]]);
      expect([...users]).toEqual([[name, [name]]]);
    }
    expect(yaml.replaceAll("\n", "")).not.toMatch(/[\p{Cc}\p{Cf}\p{Zl}]/u);
  },
);

test("an export in YAML keeps both sections if there are no users and roles", async () => {
  expect(await accessYaml({ roles: new Map(), users: new Map() })).toBe("roles: {}\nusers: {}\n");
});

test.each([
  ["", /the input is empty/],
  ["user: {}", /line 1: the section "user" is neither/],
  ["users:\n  a: {password: x}", /line 2: "a" needs a list of roles/],
  ["users:\n  a:", /line 2: "a" needs a list of roles/],
  ["users:\n  a: []\n---\nusers:\n  a: []", /line 5: the name "a" is repeated; line 2/],
  ['users:\n  "": []', /a name is empty/],
  ["roles:\n  root: []", /always has all permissions/],
  [role("{permission: all, key: a}"), /line 3: .* must be read, write or readwrite/],
  [role("{permission: read, prefx: a}"), /has the fields \["prefx"\]/],
  [role("{permission: read, key: a, prefix: true}"), /has the fields \["key","prefix"\]/],
  [role("{permission: read, prefix: }"), /"prefix" must be a text/],
  [role('{permission: read, key: ""}'), /a key is empty/],
  [role("{permission: read, key: b, range-end: a}"), /a range is empty/],
  [
    role("{permission: read, prefix: a}\n    - {permission: write, key: a, range-end: b}"),
    /line 4: a range of keys is repeated/,
  ],
])("the file of users %j is refused with %s", async (text, error) => {
  await expect(parse(text)).rejects.toThrow(error);
});

test("a file without the section users cannot prune", async () => {
  await expect(parse("roles: {}", true)).rejects.toThrow(/would delete all users/);
});

test.each([
  ["users: {}", "users: {root: [root]}", /has no user root/],
  ["users: {root: [root]}", "users: {root: []}", /from the user root/],
  ["users: {me: [root]}", "users: {me: []}", /from "me", who runs it/],
  ["users: {me: [root]}", "users: {}", /from "me", who runs it/],
  ["roles: {r: []}", "users: {a: [r]}", /the role "r", which the file lacks/],
  ["users: {root: [root]}", "users: {}", []],
  ["users: {other: [root]}", "users: {}", ["delete user other"]],
])("with %s in the cluster, pruning to %s gives %s", async (before, after, outcome) => {
  const [now, file] = [await parse(before), await parse(after)];
  const lines = () => {
    const plan = planAccess(now, file, true);
    checkNoLockout(plan, now, "me");
    return plan.changes.map(accessChangeLine);
  };
  if (outcome instanceof RegExp) expect(lines).toThrow(outcome);
  else expect(lines()).toEqual(outcome);
});

test("a wider prefix is granted before the old one is revoked, and other roles stay without --prune", async () => {
  const now = await parse(`${role("{permission: read, prefix: a/b/}")}\n  other: []`);
  const { changes, kept } = planAccess(now, await parse(role("{permission: read, prefix: a/}")), false);
  expect(changes.map(accessChangeLine)).toEqual([
    "grant  role r: read on prefix a/",
    "revoke role r: read on prefix a/b/",
  ]);
  expect(kept).toEqual({ users: 0, roles: 1 });
});

const ranges = [
  ["k", ""],
  ["k", "l"],
  ["m", ""],
].map(([key, end]) => ({ key: Buffer.from(key), rangeEnd: Buffer.from(end) }));
const anyPermissions = fc
  .tuple(...ranges.map(() => fc.integer({ min: -1, max: 2 })))
  .map((types) => types.flatMap((permType, at) => (permType < 0 ? [] : { ...ranges[at], permType })));
const anyRules = fc.subarray(["r", "s", "t"]).chain((roles) =>
  fc.record({
    roles: fc.tuple(...roles.map((name) => anyPermissions.map((list) => [name, list]))).map((all) => new Map(all)),
    users: fc.dictionary(fc.constantFrom("u", "v"), fc.subarray(roles)).map((all) => new Map(Object.entries(all))),
  }),
);

const rightsIn = ({ users, roles }) =>
  [...users].flatMap(([user, names]) =>
    names
      .flatMap((name) => roles.get(name))
      .flatMap(({ permType, key, rangeEnd }) =>
        (permType === 2 ? [0, 1] : [permType]).map((type) => `${user} ${type} ${key.join()}-${rangeEnd.join()}`),
      ),
  );

test(
  "no step of an import of users permits more than before or after it, and an interrupted one can be repeated",
  withMember(async ({ net }) => {
    const { auth } = net.client();
    for (const [file, stopAfter] of await fc.sample(fc.tuple(anyRules, fc.nat(8)), { seed: 1, numRuns: 60 })) {
      const allowed = [...rightsIn(await readAccess(auth)), ...rightsIn(file)];
      for (const count of [stopAfter, undefined]) {
        for (const change of planAccess(await readAccess(auth), file, true).changes.slice(0, count)) {
          await applyAccessChange(auth, change);
          expect(rightsIn(await readAccess(auth)).filter((right) => !allowed.includes(right))).toEqual([]);
        }
      }
      const after = await readAccess(auth);
      expect(new Set(rightsIn(after))).toEqual(new Set(rightsIn(file)));
      expect(planAccess(after, file, true).changes).toEqual([]);
    }
  }),
);
