import { expect, test } from "vitest";
import { authVariableIn, checkRequiredAuth } from "./required-auth.ts";

test.for([
  [{ ETCD_ROOT_PASSWORD: "p", ALLOW_NONE_AUTHENTICATION: "yes" }, "ETCD_ROOT_PASSWORD"],
  [{ ETCD_ROOT_PASSWORD_FILE: "/run/p" }, "ETCD_ROOT_PASSWORD_FILE"],
  [{ ALLOW_NONE_AUTHENTICATION: '"No"\r' }, "ALLOW_NONE_AUTHENTICATION"],
  [{ ETCD_ROOT_PASSWORD: "", ALLOW_NONE_AUTHENTICATION: "yes" }, undefined],
  [{}, undefined],
] as const)("in the environment %j, the variable that asks for authentication is %s", ([variables, name]) => {
  expect(authVariableIn(variables)).toBe(name);
});

test("a variable that asks for authentication stops the start only while authentication is off", () => {
  expect(() => checkRequiredAuth("ETCD_ROOT_PASSWORD", false)).toThrow(/^ETCD_ROOT_PASSWORD asks.*auth enable/);
  expect(() => checkRequiredAuth("ETCD_ROOT_PASSWORD", true)).not.toThrow();
  expect(() => checkRequiredAuth(undefined, false)).not.toThrow();
});
