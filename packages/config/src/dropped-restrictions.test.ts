import { expect, test } from "vitest";
import { load } from "./testing/flags.ts";

const files = { c: "", k: "", ca: "first CA", copy: "first CA", other: "second CA", crl: "list" };
const tls = (port, more = "") =>
  `listen-${port}-urls: https://127.0.0.1:${port.length}\n${port}-transport-security: {cert-file: c, key-file: k, ${more}}\n`;
const base = "advertise-client-urls: https://127.0.0.1:6\n";
const open = base + tls("client");
const closed = base + tls("client", "trusted-ca-file: ca");

function outcome(text, args = [], variables = {}) {
  const command = load(["--config-file=f", ...args], variables, { ...files, f: text });
  return command.kind === "serve" ? "serves" : command.problems[0].message;
}

test("a restriction next to a configuration file is refused, and the advice makes it count", () => {
  expect(outcome(open, ["--client-cert-auth"])).toBe(
    "--client-cert-auth does not count, so the port would admit clients that it excludes; write it as client-cert-auth " +
      "below client-transport-security in f, which replaces etcd's flags and their variables, or remove it",
  );
  expect(outcome(base + tls("client", "client-cert-auth: true"), ["--client-cert-auth"])).toBe("serves");
});

test.each([
  ["a variable", open, [], { ETCD_CLIENT_CERT_AUTH: "true" }, "ETCD_CLIENT_CERT_AUTH"],
  ["a variable in a file without TLS", "name: a", [], { ETCD_TRUSTED_CA_FILE: "ca" }, "ETCD_TRUSTED_CA_FILE"],
  ["another CA", closed, ["--trusted-ca-file=other"], {}, "--trusted-ca-file"],
  ["a revocation list", closed, ["--client-crl-file=crl"], {}, "--client-crl-file"],
  ["a newer TLS", open, ["--tls-min-version=TLS1.3"], {}, "--tls-min-version"],
  ["fewer ciphers", open, ["--cipher-suites=TLS_RSA_WITH_AES_128_CBC_SHA"], {}, "--cipher-suites"],
  ["fewer hosts", open, ["--host-whitelist=a"], {}, "--host-whitelist"],
  ["fewer origins", `${open}cors: "*"`, ["--cors=http://a"], {}, "--cors"],
  [
    "fewer names",
    base + tls("client", "trusted-ca-file: ca, allowed-hostname: [a, b]"),
    ["--client-cert-allowed-hostname=a"],
    {},
    "--client-cert-allowed-hostname",
  ],
  ["a key with underscores", `${open}client_cert_auth: yes`, [], {}, "client_cert_auth in f"],
  [
    "a key in camel case",
    base + tls("client", "clientCertAuth: true"),
    [],
    {},
    "client-transport-security.clientCertAuth in f",
  ],
  [
    "a key with a typo",
    base + tls("client", "client-cert-auht: true"),
    [],
    {},
    "client-transport-security.client-cert-auht in f",
  ],
  ["a key of etcd 3.3", base + tls("client", "ca-file: ca"), [], {}, "client-transport-security.ca-file in f"],
  [
    "a flag in its group",
    tls("peer", "trusted-ca-file: ca, peer-cert-allowed-cn: a"),
    [],
    {},
    "peer-transport-security.peer-cert-allowed-cn in f",
  ],
  ["a key outside its group", `${closed}allowed-cn: [a]`, [], {}, "allowed-cn in f"],
  ["a key in an unknown group", `${open}security: {client-cert-auth: true}`, [], {}, "security.client-cert-auth in f"],
  ["a key in a list", `${open}security: [client-cert-auth: true]`, [], {}, "security.client-cert-auth in f"],
  [
    "a group in the other group",
    closed + tls("peer").replace("\npeer-t", "\nx: {peer-transport-security: {client-cert-auth: true}}\npeer-t"),
    [],
    {},
    "x.peer-transport-security.client-cert-auth in f",
  ],
  [
    "a key that a later one undoes",
    `client-cert-auth: true\n${base}${tls("client", "client-cert-auth: false")}`,
    [],
    {},
    "client-cert-auth in f",
  ],
  [
    "a group that a later one hides",
    `client-transport-security: {trusted-ca-file: ca}\n${open}`,
    [],
    {},
    "client-transport-security (repeated further down).trusted-ca-file in f",
  ],
])(
  "with a configuration file, a start is refused for a restriction that does not count: %s",
  (_, text, args, variables, setting) => {
    expect(outcome(text, args, variables)).toContain(`${setting} does not count`);
  },
);

test.each([
  [
    "flags that repeat the file",
    closed,
    ["--client-cert-auth", "--trusted-ca-file=ca", "--tls-min-version=TLS1.2"],
    {},
  ],
  ["a copy of the CA", closed, [], { ETCD_TRUSTED_CA_FILE: "copy" }],
  [
    "values that restrict nothing",
    open,
    ["--client-cert-auth=false", "--host-whitelist=*", "--cors=http://a"],
    { ETCD_TRUSTED_CA_FILE: "" },
  ],
  [
    "more names than the file allows",
    base + tls("client", "trusted-ca-file: ca, allowed-hostname: a"),
    ["--client-cert-allowed-hostname=a,b"],
    {},
  ],
  ["ciphers without TLS", "name: a", ["--cipher-suites=TLS_RSA_WITH_AES_128_CBC_SHA"], {}],
  [
    "the wrong names of a widely copied file",
    tls("peer", "trusted-ca-file: ca, ca-file: ca, peer-client-cert-auth: true"),
    [],
    {},
  ],
  ["a wrong name that is turned off", tls("peer", "peer-client-cert-auth: false, ca-file: "), [], {}],
  ["a CA for peers before they use TLS", "name: a", ["--peer-trusted-ca-file=ca"], {}],
  ["a name with a comma", base + tls("client", 'trusted-ca-file: ca, allowed-cn: ["Example, Inc."]'), [], {}],
  ["variables of other programs", open, [], { ETCD_CERT_PATH: "/a", ETCD_CLIENT_CRT_FILE: "c", ETCDCTL_CA_FILE: "ca" }],
])("with a configuration file, a member starts with %s", (_, text, args, variables) => {
  expect(outcome(text, args, variables)).toBe("serves");
});

test.each([
  [{ ETCD_PEER_CERT_AUTH: "true" }, "write it as ETCD_PEER_CLIENT_CERT_AUTH"],
  [{ QUORATE_CLIENT_CERT_AUTH: "true" }, "write it as ETCD_CLIENT_CERT_AUTH"],
  [{ etcd_client_cert_auth: "true" }, "write it as ETCD_CLIENT_CERT_AUTH"],
  [{ ETCD_CLIENT_CERT_ALLOWED_CN: "a" }, "write it as allowed-cn below client-transport-security in a file"],
])("without a configuration file, a start is refused for the variable %j", (variables, advice) => {
  expect(load([], variables, files).problems[0].message).toContain(advice);
});
