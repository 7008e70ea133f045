import { expect, test } from "vitest";
import { candidatesOf, type NameFacts, toNameSettings } from "./settings.ts";

const usual = { resolvConf: "nameserver ::1", nsswitchConf: "", hosts: "", hostName: "m1", platform: "linux", env: {} };

test.each<[string, Partial<NameFacts>, string]>([
  ["db", {}, "db"],
  ["db", { hostName: "m1.a.test" }, "db.a.test db"],
  ["db", { hostName: "m1.a.test", resolvConf: "search ." }, "db"],
  ["db", { resolvConf: "domain x\nsearch\ta. b # c\r\n;search d" }, "db.a db.b db"],
  ["db.x", { resolvConf: "search a" }, "db.x db.x.a"],
  ["db.x.", { resolvConf: "search a" }, "db.x"],
  ["db.x", { resolvConf: "search a\noptions edns0 ndots:5" }, "db.x.a db.x"],
  ["db.x", { resolvConf: "search a", env: { LOCALDOMAIN: "b c", RES_OPTIONS: "ndots:2" } }, "db.x.b db.x.c db.x"],
])("for the name %s on a machine with %j, DNS is asked for %s", (name, facts, expected) => {
  expect(candidatesOf(name, toNameSettings({ ...usual, ...facts })).join(" ")).toBe(expected);
});

test.each<[Partial<NameFacts>, object]>([
  [{}, { sources: ["files", "dns"], timeoutMs: 5000, attempts: 2 }],
  [{ nsswitchConf: "#hosts: nis\nhosts:  files ldap dns # x" }, { sources: ["files", "ldap", "dns"] }],
  [{ platform: "darwin" }, { sources: [] }],
  [{ resolvConf: "" }, { sources: [] }],
  [{ resolvConf: "options use-vc" }, { sources: [] }],
  [{ resolvConf: "options timeout:0 attempts:99 ndots:x" }, { timeoutMs: 1000, attempts: 5, ndots: 1 }],
])("a machine with %j resolves names with %j", (facts, expected) => {
  expect(toNameSettings({ ...usual, ...facts })).toMatchObject(expected);
});
