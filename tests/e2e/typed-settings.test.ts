/** Members with settings as people type them, and with TLS flags that cannot take effect. */
import { renameSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { Certificates } from "@quorate/platform/testing";
import { afterAll, beforeAll, expect, test } from "vitest";
import { freePorts, ownBinary, type Program, runProgram, Scope, waitFor } from "../support/index.ts";

const scope = new Scope();
const certificates = new Certificates();
const file = (name: string): string => certificates.path(name);
beforeAll(() => {
  certificates.createCa("ca");
  certificates.certificate("one");
  certificates.certificate("two");
});
afterAll(async () => {
  await scope.close();
  certificates.remove();
});

/** Returns the settings for the URLs of a cluster with one member. */
async function urlSettings(scheme = "http"): Promise<{ url: string; settings: [string, string][] }> {
  const [client, peer] = await freePorts(2);
  const url = `${scheme}://127.0.0.1:${client}`;
  const peerUrl = `http://127.0.0.1:${peer}`;
  const settings = Object.entries({
    "listen-client-urls": url,
    "advertise-client-urls": url,
    "listen-peer-urls": peerUrl,
    "initial-advertise-peer-urls": peerUrl,
  });
  return { url, settings };
}

const start = (cwd: string, ...args: string[]): Program =>
  scope.spawn({ name: "member", command: ownBinary("quorate"), args, cwd });

/** Repeats a command of quoratectl until it succeeds. Returns its output. */
function ask(member: Program, url: string, ...args: string[]): Promise<string> {
  return waitFor(`quoratectl ${args.join(" ")} to succeed`, async () => {
    const { code, stdout, stderr } = await runProgram(ownBinary("quoratectl"), [`--endpoints=${url}`, ...args]);
    if (code !== 0) throw new Error(`${stderr}\n${member.tail()}`);
    return stdout;
  });
}

test("a member with data-dir: 010 in a UTF-16 file finds its data in 8, and after a move in 010", async () => {
  const { url, settings } = await urlSettings();
  const cwd = scope.dir("typed");
  const startWith = (dataDir: string): Program => {
    const lines = [...settings, ["data-dir", dataDir]].map((pair) => `${pair.join(": ")}\r\n`);
    writeFileSync(join(cwd, "c.yaml"), `\ufeff${lines.join("")}`, "utf16le");
    return start(cwd, "--config-file=c.yaml");
  };
  const first = startWith('"8"');
  await ask(first, url, "put", "k", "v");
  await first.stop();
  for (const isMoved of [false, true]) {
    if (isMoved) renameSync(join(cwd, "8"), join(cwd, "010"));
    const member = startWith("010");
    expect(await ask(member, url, "get", "k")).toBe("k\nv\n");
    expect(member.output.includes("the member keeps using its data there")).toBe(!isMoved);
    await member.stop();
  }
});

test("a member with http URLs starts with unused TLS files, but not with --client-cert-auth", async () => {
  const { url, settings } = await urlSettings();
  const flags = [
    ...settings.map((pair) => `--${pair.join("=")}`),
    ...[`--cert-file=${file("one.pem")}`, `--key-file=${file("two.key")}`],
    ...[`--client-cert-file=${file("one.pem")}`, `--peer-client-cert-file=${file("one.pem")}`],
    ...[`--peer-cert-file=${file("one.pem")}`, `--peer-key-file=${file("one.key")}`],
    "--cipher-suites=TLS_RSA_WITH_RC4_128_SHA",
  ];
  const cwd = scope.dir("plain");
  for (const flag of ["--client-cert-auth", "--peer-client-cert-auth"]) {
    const refused = start(cwd, ...flags, flag);
    expect((await refused.waitForExit()).code).toBe(1);
    expect(refused.output).toContain(`${flag} cannot be enforced`);
  }
  const member = start(cwd, ...flags);
  expect(await ask(member, url, "put", "k", "v")).toBe("OK\n");
  expect(member.output).toContain("cannot use the client TLS files");
  await member.stop();
});

test("a member accepts only clients with a common name that its configuration file allows", async () => {
  const { url, settings } = await urlSettings("https");
  const cwd = scope.dir("names");
  const files = { "cert-file": file("one.pem"), "key-file": file("one.key"), "trusted-ca-file": file("ca.pem") };
  const content = { ...Object.fromEntries(settings), "client-transport-security": { ...files, "allowed-cn": ["one"] } };
  writeFileSync(join(cwd, "c.json"), JSON.stringify(content));
  const member = start(cwd, "--config-file=c.json");
  const as = (name: string): string[] => [
    `--cacert=${file("ca.pem")}`,
    `--cert=${file(`${name}.pem`)}`,
    `--key=${file(`${name}.key`)}`,
  ];
  expect(await ask(member, url, ...as("one"), "put", "k", "v")).toBe("OK\n");
  const args = [`--endpoints=${url}`, "--command-timeout=1s", ...as("two"), "get", "k"];
  await waitFor("the member to refuse the other name", async () => {
    expect((await runProgram(ownBinary("quoratectl"), args)).code).toBe(1);
    return member.output.includes("is none of one") || undefined;
  });
  await member.stop();
});
