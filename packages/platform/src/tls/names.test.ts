import { X509Certificate } from "node:crypto";
import { afterAll, expect, test } from "vitest";
import { Certificates } from "../testing/certificates.ts";
import { checkServerName, isSourceFor, isValidFor } from "./names.ts";

const files = new Certificates();
afterAll(() => files.remove());
files.createCa("ca");

const inEtcd = ["m1.etcd", "M1.Etcd.", "m_1.etcd"];
const hosts = [...inEtcd, "etcd", "etcd.", "a.b.etcd", "-m.etcd", "m1.my_net", "m_1.a.b", "127.0.0.1"];

// The results are those of Go 1.26.
test.each<[string, string[]]>([
  ["*.etcd", inEtcd],
  ["*.ETCD", inEtcd],
  ["*.my_net", ["m1.my_net"]],
  ["*.a.b", ["m_1.a.b"]],
  ...["*", "*.", "*.*", "*.etcd.", "m*.etcd", "a.*.etcd", "*.0.0.1"].map((name) => [name, []]),
])("members and clients accept a certificate for %s at the hosts %j", (name, expected) => {
  files.certificate("member", { names: `DNS:${name}` });
  const certificate = new X509Certificate(files.read("member.pem"));
  expect(hosts.filter((host) => isValidFor(certificate, host))).toEqual(expected);
  expect(hosts.filter((host) => checkServerName(host, certificate.toLegacyObject()) === undefined)).toEqual(expected);
});

test.each([
  ["127.0.0.1", "127.0.1.1", true],
  ["127.0.0.2", "127.0.1.1", false],
  ["127.0.0.1", "10.0.0.1", false],
  ["10.0.0.1", "127.0.1.1", false],
  ["10.0.0.1", "10.0.0.1", true],
  ["fd00::1", "fd00:0::1", true],
])("a connection from %s fits a certificate whose name resolves to %s: %s", (source, address, expected) => {
  expect(isSourceFor(source, address)).toBe(expected);
});

test.each([
  ["etcd.1", true],
  ["Etcd.1.", true],
  ["etcd.2", false],
  ["127.1", false],
])("a client accepts a certificate for etcd.1 and 127.1 at the host %s: %s", (host, isAccepted) => {
  expect(checkServerName(host, { subject: {}, subjectaltname: "DNS:etcd.1, DNS:127.1" }) === undefined).toBe(
    isAccepted,
  );
});
