import { createPrivateKey, X509Certificate } from "node:crypto";
import { writeFileSync } from "node:fs";
import { Status } from "@quorate/api";
import type { TlsOptions } from "@quorate/client";
import { failed, fakeConnect } from "@quorate/client/testing";
import { Certificates } from "@quorate/platform/testing";
import { afterAll, beforeAll, expect, test } from "vitest";
import { runGrpcProxy } from "../proxy/grpc-proxy.ts";
import { FakeIo } from "../testing/fake-io.ts";
import { runCtl } from "./main.ts";

const certificates = new Certificates();
beforeAll(() => {
  certificates.createCa("ca");
  certificates.certificate("one");
  certificates.certificate("two");
  certificates.certificate("rsa", { keyType: "rsa" });
  const options = { type: "pkcs8", format: "pem", cipher: "aes-128-cbc", passphrase: "secret" } as const;
  writeFileSync(certificates.path("encrypted.key"), createPrivateKey(certificates.read("one.key")).export(options));
});
afterAll(() => certificates.remove());

class FilesIo extends FakeIo {
  override readFile(path: string): Uint8Array {
    return Buffer.from(path === "rubbish" ? path : certificates.read(path));
  }
}

// Messages and statuses as printed by etcdctl 3.6.14.
test.each([
  ["one.pem", "two.key", "tls: private key does not match public key"],
  ["rubbish", "one.key", "tls: failed to find any PEM data in certificate input"],
  ["one.pem", "rubbish", "tls: failed to find any PEM data in key input"],
])("quoratectl refuses the certificate %s with the key %s at once, like etcdctl", async (cert, key, message) => {
  const io = new FilesIo();
  expect(await runCtl(["get", "a", `--cert=${cert}`, `--key=${key}`], io)).toBe(128);
  expect(io.errors).toBe(`Error: ${message}\n`);
});

test("quoratectl refuses a --cacert without a certificate, because Node would trust its own list", async () => {
  const io = new FilesIo();
  expect(await runCtl(["get", "a", "--cacert=rubbish"], io)).toBe(128);
  expect(io.errors).toBe("Error: --cacert rubbish: the file contains no certificate\n");
});

test.each([
  ["rsa.key", "tls: private key type does not match public key type: the key is RSA, the certificate is for EC"],
  ["encrypted.key", "tls: the private key is encrypted"],
])("quoratectl and both sides of grpc-proxy refuse %s and name the cause", async (key, message) => {
  const ctl = new FilesIo();
  const dials = new FilesIo();
  const listens = new FilesIo();
  const start = ["start", "--listen-addr=127.0.0.1:0"];
  const own = [`--cert-file=${certificates.path("one.pem")}`, `--key-file=${certificates.path(key)}`];
  expect(await runCtl(["get", "a", "--cert=one.pem", `--key=${key}`], ctl)).toBe(128);
  expect(await runGrpcProxy([...start, "--cert=one.pem", `--key=${key}`], dials)).toBe(1);
  expect(await runGrpcProxy([...start, "--endpoints=127.0.0.1:1", ...own], listens)).toBe(1);
  for (const io of [ctl, dials, listens]) expect(io.errors).toContain(message);
});

test("quoratectl keeps its pair while the new key has another type, and warns once", async () => {
  for (const end of ["pem", "key"]) certificates.replace(`own.${end}`, `rsa.${end}`);
  let tls: TlsOptions | undefined;
  const io = new FilesIo({
    connect: (endpoint, given, ...rest) => {
      tls = given;
      return fakeConnect({ unary: () => failed(Status.unknown, "refused") })(endpoint, given, ...rest);
    },
  });
  await runCtl(["get", "a", "--cert=own.pem", "--key=own.key"], io);
  const subject = (): string => new X509Certificate(tls?.renewed?.().cert ?? "").subject;
  certificates.replace("own.key", "one.key");
  expect([subject(), subject()]).toEqual(["CN=rsa", "CN=rsa"]);
  expect(io.errors.match(/cannot use the renewed TLS files.*key type does not match/g)).toHaveLength(1);
  certificates.replace("own.pem", "one.pem");
  expect(subject()).toBe("CN=one");
});
