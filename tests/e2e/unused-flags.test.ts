/** etcd's proxy and gateway start with each of these command lines. */
import { existsSync } from "node:fs";
import { Certificates } from "@quorate/platform/testing";
import { afterAll, expect, test } from "vitest";
import { scopeOfTest } from "../library/support.ts";
import { freePorts, ownBinary } from "../support/index.ts";

const files = new Certificates();
afterAll(() => files.remove());
files.createCa("ca");

const discovery = "--discovery-srv-name=a --insecure-discovery";
const tls =
  "--listen-cipher-suites=TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256 --tls-min-version=TLS1.2 --tls-max-version=TLS1.3";

test.each([
  ["gateway", `${discovery} --trusted-ca-file=missing`, []],
  ["grpc-proxy", `${discovery} ${tls} --data-dir=unused --self-signed-cert-validity=2`, []],
  ["grpc-proxy", "--auto-tls --data-dir=unused", ["--cert-file=ca.pem", "--key-file=ca.key"]],
  [
    "grpc-proxy",
    "--enable-pprof --permit-without-stream",
    ["--auto-tls", "--data-dir=used", "--tls-min-version=TLS1.3"],
  ],
])("%s starts with a warning for each of %s", async (name, unused, used) => {
  const [own, member] = await freePorts(2);
  const addresses = [`--listen-addr=127.0.0.1:${own}`, `--endpoints=http://127.0.0.1:${member}`];
  const args = [name, "start", ...addresses, ...unused.split(" "), ...used];
  const program = scopeOfTest().spawn({ name, command: ownBinary("quorate"), args, cwd: files.folder });
  await program.waitForOutput(/ready to proxy|started gRPC proxy/);
  expect(program.output.match(/--[a-z-]+(?= has no effect)/g)).toEqual(unused.match(/--[a-z-]+/g));
  expect(existsSync(files.path("unused"))).toBe(false);
});
