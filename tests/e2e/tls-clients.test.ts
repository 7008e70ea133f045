/** The certificates that `quoratectl` and the proxies use towards a member. */
import { join } from "node:path";
import { Certificates } from "@quorate/platform/testing";
import { afterAll, beforeAll, expect, test } from "vitest";
import {
  ctl,
  freePorts,
  type Outcome,
  ownBinary,
  type Program,
  runProgram,
  Scope,
  startFront,
} from "../support/index.ts";

const scope = new Scope();
let certificates: Certificates;
let endpoint: string;
let startMember: () => Promise<Program>;
let member: Program;

beforeAll(async () => {
  certificates = new Certificates();
  certificates.createCa("ca");
  certificates.certificate("middle-ca", { isCa: true });
  for (const name of ["server", "client"]) certificates.certificate(name, { ca: "middle-ca" });
  // The proxy refuses certificates with a common name.
  for (const name of ["old", "new"]) certificates.certificate(name, { ca: "middle-ca", subject: `/O=${name}` });
  certificates.revocationList("nobody", [], "middle-ca");
  certificates.revocationList("revoked", ["old"], "middle-ca");
  certificates.replace("in-use.der", "nobody.der");
  const [client = 0, peer = 0] = await freePorts(2);
  endpoint = `https://127.0.0.1:${client}`;
  const peerUrl = `http://127.0.0.1:${peer}`;
  const flags = {
    "data-dir": join(scope.dir("tls"), "m1"),
    "listen-client-urls": endpoint,
    "advertise-client-urls": endpoint,
    "listen-peer-urls": peerUrl,
    "initial-advertise-peer-urls": peerUrl,
    "initial-cluster": `default=${peerUrl}`,
    "cert-file": certificates.path("server.pem"),
    "key-file": certificates.path("server.key"),
    "trusted-ca-file": certificates.path("middle-ca.pem"),
    "client-crl-file": certificates.path("in-use.der"),
  };
  const args = Object.entries(flags).map(([flag, value]) => `--${flag}=${value}`);
  startMember = async () => {
    const process = scope.spawn({ name: "m1", command: ownBinary("quorate"), args });
    await process.waitForOutput(/serving client traffic securely/);
    return process;
  };
  member = await startMember();
});
afterAll(async () => {
  await scope.close();
  certificates.remove();
});

const identity = (name: string): string[] => [
  `--cert=${certificates.path(`${name}.pem`)}`,
  `--key=${certificates.path(`${name}.key`)}`,
];

const put = (flags: readonly string[], env = {}): Promise<Outcome> =>
  runProgram(ownBinary("quoratectl"), [`--endpoints=${endpoint}`, "--command-timeout=5s", ...flags, "put", "k", "v"], {
    env,
  });

const trust = (): string => `--cacert=${certificates.path("middle-ca.pem")}`;

test("quoratectl and a member trust each other by a CA that is not self-signed", async () => {
  expect(await put([trust(), ...identity("client")])).toMatchObject({ code: 0, stdout: "OK\n" });
});

test("quoratectl trusts the CAs of the operating system, like etcdctl", async () => {
  const env = { SSL_CERT_FILE: certificates.path("middle-ca.pem") };
  expect(await put(identity("client"), env)).toMatchObject({ code: 0, stdout: "OK\n" });
});

test.each([
  ["an expired", { ca: "middle-ca", days: -1 }, /this client's certificate expired at 20/],
  ["a foreign", { ca: "ca" }, /does not trust the CA of this client's certificate \(CN=ca\)/],
])("a client with %s certificate learns why it is refused", async (_, options, own) => {
  certificates.certificate("refused", options);
  const flags = [trust(), ...identity("refused"), "--command-timeout=3s"];
  expect((await put(flags)).stderr).toMatch(own);
});

test("a proxy uses a renewed certificate for its next connection to a member", async () => {
  for (const end of ["pem", "key"]) certificates.replace(`proxy.${end}`, `old.${end}`);
  const flags = [trust(), ...identity("proxy")];
  const { address } = await startFront(scope, { program: "grpc-proxy", endpoints: [endpoint], flags });
  const answer = (): Promise<Outcome> => ctl(["--command-timeout=5s", "put", "k", "v"], { endpoints: [address] });
  expect(await answer()).toMatchObject({ stdout: "OK\n" });
  for (const end of ["pem", "key"]) certificates.replace(`proxy.${end}`, `new.${end}`);
  certificates.replace("in-use.der", "revoked.der");
  await member.stop();
  member = await startMember();
  expect(await answer()).toMatchObject({ stdout: "OK\n" });
});
