import { expect, test } from "vitest";
import { FakeIo } from "../testing/fake-io.ts";
import { runGrpcProxy } from "./grpc-proxy.ts";

test.each([
  [["--resolver-prefix=x"], "invalid resolver-ttl 0"],
  [["--resolver-ttl=5"], 'invalid resolver-prefix ""'],
  [["--resolver-prefix=x", "--resolver-ttl=5", "--advertise-client-url="], 'invalid advertise-client-url ""'],
  [["--max-send-bytes=-1"], "--max-send-bytes must be at least 1"],
  [["--max-recv-bytes=0"], "--max-recv-bytes must be at least 1"],
  [["--max-concurrent-streams=0"], "--max-concurrent-streams must be at least 1"],
  [["--endpoints-auto-sync-interval=-1s"], "--endpoints-auto-sync-interval must not be negative"],
  [["--metrics-addr=https://127.0.0.1:1"], "--metrics-addr with https needs --cert-file or --auto-tls"],
  [["--trusted-ca-file=ca.pem"], "--trusted-ca-file needs --cert-file or --auto-tls"],
  [["--auto-tls", "--tls-min-version=TLS9"], 'unexpected TLS version "TLS9"; use TLS1.2 or TLS1.3'],
  [
    ["--cert-file=a", "--key-file=b", "--tls-min-version=TLS1.3", "--tls-max-version=TLS1.2"],
    "min version (TLS1.3) is greater than max version (TLS1.2)",
  ],
  [["--cacert=missing.pem"], "--cacert missing.pem: open missing.pem: no such file or directory"],
])("grpc-proxy start %s is refused", async (args, message) => {
  const io = new FakeIo();
  expect(await runGrpcProxy(["start", "--listen-addr=127.0.0.1:0", ...args], io)).toBe(1);
  expect(io.errors).toBe(`Error: ${message}\n`);
});

test.each([
  [["--credentials=c"], "would open the cluster to everyone"],
  [["--credentials=c", "--auto-tls"], "would open the cluster to everyone"],
  [["--client-crl-file=list", "--auto-tls"], "--client-crl-file cannot be enforced"],
  [["--insecure", "--trusted-ca-file=ca.pem", "--auto-tls"], "--insecure contradicts --trusted-ca-file"],
])("grpc-proxy start %s is refused, because it does not say who may connect", async (args, message) => {
  const io = new FakeIo();
  expect([await runGrpcProxy(["start", ...args], io), io.errors]).toEqual([1, expect.stringContaining(message)]);
});

test("grpc-proxy start refuses a file of CAs without a certificate", async () => {
  const io = new FakeIo();
  io.readFile = () => Buffer.from("root:x:0:0\n");
  expect(await runGrpcProxy(["start", "--cacert=passwd"], io)).toBe(1);
  expect(io.errors).toBe("Error: --cacert passwd: the file contains no certificate\n");
});
