import { Certificates } from "@quorate/platform/testing";
import { afterAll, afterEach, expect, test, vi } from "vitest";
import { callerOptionsOf } from "./settings.ts";

const files = new Certificates();
files.createCa("ca");
files.certificate("cert");
files.replace("key.pem", "cert.key");
afterAll(() => files.remove());
afterEach(() => vi.unstubAllEnvs());

function optionsWith(variables, options = {}) {
  for (const name of ["ENDPOINTS", "CREDENTIALS", "CACERT", "CERT", "KEY", "CLUSTER_KEY", "USER", "PASSWORD"])
    vi.stubEnv(`ETCDCTL_${name}`, variables[name]);
  return callerOptionsOf(options);
}

const [CACERT, CERT, KEY] = ["ca", "cert", "key"].map((name) => files.path(`${name}.pem`));
const both = { CREDENTIALS: `"${files.folder}"\r`, USER: "ada:a:b" };
const ada = { name: "ada", password: "a:b" };
const bob = { name: "bob", password: "b" };

test.each([
  ["a folder and a user", both, {}, ["ca", "cert", "key"], ada],
  ["three files", { CACERT, CERT, KEY }, {}, ["ca", "cert", "key"], undefined],
  [
    "a CA and a separate password",
    { CACERT, USER: "a:b", PASSWORD: " p" },
    {},
    ["ca"],
    { name: "a:b", password: " p" },
  ],
  ["http endpoints", { ...both, ENDPOINTS: "http://a:1" }, {}, [], ada],
  ["the option user", both, { user: bob }, ["ca", "cert", "key"], bob],
  ["the option endpoints", both, { endpoints: "other:1" }, [], undefined],
  ["the option tls", both, { tls: { ca: files.read("ca.pem") } }, ["ca"], undefined],
])("connect takes the right credentials from the variables with %s", (_, variables, options, parts, wanted) => {
  const { tls, user } = optionsWith(variables, options);
  expect([["ca", "cert", "key"].filter((part) => tls?.[part]), user]).toEqual([parts, wanted]);
});

test.each([
  [{ CREDENTIALS: "missing" }, "ETCDCTL_CREDENTIALS must be a folder with ca.pem"],
  [{ CREDENTIALS: "a", CACERT }, "ETCDCTL_CREDENTIALS replaces ETCDCTL_CACERT"],
  [{ CERT }, "ETCDCTL_KEY must name PEM files: tls needs both cert and key"],
  [{ CLUSTER_KEY: "cluster.pem" }, "a program cannot use ETCDCTL_CLUSTER_KEY; set ETCDCTL_CREDENTIALS"],
  [{ USER: "ada" }, "ETCDCTL_USER has no password"],
])("connect names the variable that it cannot use in %j", (variables, message) => {
  expect(() => optionsWith(variables)).toThrow(message);
});
