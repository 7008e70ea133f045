import { execFileSync, spawnSync } from "node:child_process";
import { X509Certificate } from "node:crypto";
import { once } from "node:events";
import { chmodSync, readFileSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { connect, createServer } from "node:tls";
import { afterAll, expect, test, vi } from "vitest";
import { isPosix } from "../../../../tests/support/system.ts";
import { Certificates } from "../testing/index.ts";
import {
  clientCredentials,
  createGeneration,
  KeyRing,
  materialFor,
  memberCredentials,
  nextStep,
  rotated,
  saveKey,
} from "./index.ts";
import { clusterKeyText, parseClusterKey, withRevocation } from "./key-file.ts";
import { userRevocation } from "./revocations.ts";

const files = new Certificates();
afterAll(() => files.remove());
const machine = {
  file: join(files.folder, "cluster.pem"),
  name: "a",
  hosts: ["127.0.0.1"],
  versions: { minVersion: "TLSv1.2" },
};
const parse = (text) => parseClusterKey(Buffer.from(text));
const pairOf = (name) => ["key", "pem"].map((end) => readFileSync(join(files.folder, `${name}.${end}`))).join("");

/** Returns the key before a rotation and after each step, as members read it. */
async function stagesOf(key) {
  const stages = [key];
  while (stages.length < 4) stages.push(parse(clusterKeyText(await rotated(stages.at(-1)))));
  return stages;
}

const stages = await stagesOf([await createGeneration(1)]);
const text = clusterKeyText(withRevocation(stages[3], userRevocation("Zoë")));
const portOf = async (key, role) => (await materialFor(key, role, machine)).server;

async function connects(client, port) {
  const server = createServer({ ...port, requestCert: true }, (socket) =>
    socket.on("error", () => undefined).end("in"),
  );
  await once(server.listen(0, "127.0.0.1"), "listening");
  const received = await connect({ ...client, host: "127.0.0.1", port: server.address().port })
    .toArray()
    .catch(() => []);
  server.close();
  return received.length > 0;
}

test.each([
  ["CRLF", text.replaceAll("\n", "\r\n")],
  ["UTF-16", Buffer.from(`\ufeff${text}`, "utf16le")],
  ["indentation and a comment", `# production\n${text.replace(/^/gm, "    ")}`],
  ["one line", text.replaceAll("\n", " ")],
])("a file with %s gives the same key", (_, saved) => {
  expect(clusterKeyText(parse(saved))).toBe(text);
});

test("a file with revocations and cross certificates is refused if one of its lines is missing", () => {
  const lines = text.trimEnd().split("\n");
  for (const at of lines.keys()) expect(() => parse(lines.toSpliced(at, 1).join("\n"))).toThrow();
});

test("a file with its CAs in another order is refused", () => {
  const [a, b] = stages[1];
  for (const key of [
    [{ ...a, members: a.clients, clients: a.members }],
    [
      { ...a, clients: b.members },
      { ...b, members: a.clients },
    ],
    [
      { ...a, clients: b.clients },
      { ...b, clients: a.clients },
    ],
  ])
    expect(() => parse(clusterKeyText(key))).toThrow("wrong order");
  for (const name of ["clients", "members"]) files.createCa(name);
  expect(() => parse(pairOf("clients") + pairOf("members"))).toThrow("wrong order");
});

// On macOS, this command is LibreSSL, which has other checks.
const hasOpenSsl = String(spawnSync("openssl", ["version"]).stdout).startsWith("OpenSSL 3");

test.runIf(hasOpenSsl)(
  "with intermediate CAs, ca.pem passes the strict checks of OpenSSL without their root",
  async () => {
    files.createCa("root");
    for (const name of ["one", "two"]) files.certificate(name, { ca: "root", isCa: true, names: "", purposes: "" });
    const own = await stagesOf(parse(pairOf("one") + pairOf("two")));
    const client = await clientCredentials(own[0], "app");
    writeFileSync(files.path("anchor.pem"), client.ca);
    for (const key of [own[0], own[2]]) {
      const port = await portOf(key, "clients");
      // Unlike a member, the server of this test needs the root.
      expect(await connects(client, { ...port, ca: port.ca + files.read("root.pem") })).toBe(true);
      writeFileSync(files.path("port.pem"), port.cert);
      const args = "verify -x509_strict -CAfile anchor.pem -untrusted port.pem port.pem".split(" ");
      expect(String(execFileSync("openssl", args, { cwd: files.folder }))).toContain("OK");
    }
  },
);

test("a file is refused wherever it is cut, also during a rotation", () => {
  const whole = clusterKeyText(stages[2]).trimEnd();
  const lineEnds = [...whole.matchAll(/\n/g)].flatMap(({ index }) => [index - 3, index + 1]);
  for (const end of [...lineEnds, whole.length - 1]) expect(() => parse(whole.slice(0, end))).toThrow("cut short");
});

test("other files are refused with the cause", async () => {
  files.createCa("ca");
  files.createCa("other");
  files.certificate("leaf");
  files.certificate("below", { isCa: true });
  files.certificate("expired", { isCa: true, days: -1 });
  expect(() => parse("")).toThrow("it is empty");
  expect(() => parse(btoa(text))).toThrow("base64 -d");
  expect(() => parse(pairOf("leaf"))).toThrow("no CA");
  expect(() => parse(pairOf("ca"))).toThrow("a cluster key has two");
  for (const clients of ["ca", "below"])
    expect(() => parse(pairOf("ca") + pairOf(clients))).toThrow("could act as a member");
  await expect(portOf(parse(pairOf("expired") + pairOf("other")), "members")).rejects.toThrow("has expired");
});

test("members of neighbouring steps accept each other, and the old key ends with the last one", async () => {
  expect(stages.map(nextStep)).toEqual(["trust", "sign", "drop", "trust"]);
  const ports = await Promise.all(stages.map((key) => portOf(key, "members")));
  const table = await Promise.all(ports.map((from) => Promise.all(ports.map((to) => connects(from, to)))));
  expect(table.map((row) => row.map(Number).join(""))).toEqual(["1110", "1110", "1111", "0011"]);
});

test("a client's first ca.pem accepts the members for five rotations, and its first certificate for none", async () => {
  const first = await clientCredentials(stages[0], "app");
  const rows = [];
  for (let key = stages[0]; rows.length < 6;) {
    const [, ...steps] = await stagesOf(key);
    key = steps[2];
    const renewed = await clientCredentials(key, "app");
    const ports = await Promise.all(steps.map((one) => portOf(one, "clients")));
    const served = await Promise.all(ports.map((port) => connects({ ...renewed, ca: first.ca }, port)));
    // The cross certificates are public, so a client can add them to its own chain.
    const old = { ...first, cert: first.cert + key[0].chain.join(""), ca: renewed.ca };
    const others = await Promise.all([renewed, old].map((client) => connects(client, ports[2])));
    rows.push([served, others].map((row) => row.map(Number).join("")).join(" "));
  }
  expect(rows).toEqual([...Array(5).fill("111 10"), "110 10"]);
});

test("a client's first ca.pem accepts a member whose files were issued after a rotation", async () => {
  const { ca } = await clientCredentials(stages[0], "app");
  const { clients } = await memberCredentials(stages[3], machine);
  expect(await connects({ ...(await clientCredentials(stages[3], "app")), ca }, clients)).toBe(true);
});

test.each(["rsa", "ed25519"])("an operator's own CAs with %s serve clients until they are dropped", async (type) => {
  for (const name of ["peers", "users"]) files.createCa(name, 30, type);
  const own = await stagesOf(parse(pairOf("peers") + pairOf("users")));
  const client = await clientCredentials(own[0], "root");
  const served = await Promise.all(own.map(async (key) => connects(client, await portOf(key, "clients"))));
  expect(served).toEqual([true, true, true, false]);
});

test("a client passes neither as a member nor as a server", async () => {
  const client = await clientCredentials(stages[0], "root");
  const peerPort = await portOf(stages[0], "members");
  expect(await connects({ ...client, ca: peerPort.ca }, peerPort)).toBe(false);
  expect(await connects({ ...client, checkServerIdentity: () => undefined }, client)).toBe(false);
});

test.each(["app,CN=root", "#0c04726f6f74", '"root"', "r\\6Fot", "Zoë"])("the user %s stays text", async (user) => {
  const { cert } = await clientCredentials(stages[0], user);
  expect(new X509Certificate(cert).toLegacyObject().subject.CN).toBe(user);
});

test.runIf(isPosix)("a running machine keeps its key while the file is cut short or foreign", async () => {
  const logged = [];
  await saveKey(machine.file, stages[0]);
  const ring = await KeyRing.open(machine, { log: (_level, _message, { error }) => error && logged.push(error) });
  const before = ring.policy("members").material();
  const logs = (cause) => vi.waitFor(() => expect(logged.at(-1)).toContain(cause), 10_000);
  for (const [content, cause] of [
    [text.slice(0, 900), "cut short"],
    [clusterKeyText(stages[3]), "another cluster"],
  ]) {
    writeFileSync(machine.file, content);
    await logs(cause);
    expect([ring.isFileRefused, ring.policy("members").material() === before]).toEqual([true, true]);
  }
  chmodSync(machine.file, 0o644);
  await saveKey(machine.file, stages[1]);
  await logs("all users of this machine can read");
  expect([ring.isFileRefused, statSync(machine.file).mode & 0o777]).toEqual([false, 0o644]);
  expect(ring.generations()).toMatchObject([
    { number: 1, signs: true },
    { number: 2, signs: false },
  ]);
});
