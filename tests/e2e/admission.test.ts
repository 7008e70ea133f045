/** Who gets in, for each start mode, kind of TLS and state of users, at both ports of real servers. */
import { rmSync } from "node:fs";
import { Certificates } from "@quorate/platform/testing";
import { afterAll, afterEach, beforeAll, expect, test } from "vitest";
import { freePorts, ownBinary, pause, runProgram, Scope, serverCommand } from "../support/index.ts";

const certificates = new Certificates();
const cwd = certificates.folder;
let scope = new Scope();
afterEach(async () => {
  await scope.close();
  scope = new Scope();
});
afterAll(() => certificates.remove());

const wordsOf = (line) => line.split(" ").filter(Boolean);
function run(line) {
  const [program, ...args] = wordsOf(line);
  const env = { ETCDCTL_DIAL_TIMEOUT: "30s", ETCDCTL_COMMAND_TIMEOUT: "30s" };
  return runProgram(ownBinary(program), args, { cwd, env, timeoutMs: 90_000 });
}

async function succeed(line) {
  const { code, stdout, stderr } = await run(line);
  expect(code, `${line}\n${stdout}${stderr}`).toBe(0);
  return stdout;
}

beforeAll(async () => {
  for (const name of ["ca", "peer-ca"]) certificates.createCa(name);
  // All have the same address and usages, so only their common names differ.
  for (const name of ["node-1", "node-2", "root", "app", "unknown"]) certificates.certificate(name);
  certificates.certificate("peer", { ca: "peer-ca" });
  await succeed("quorateutl cluster-key new cluster.pem");
  await succeed("quorateutl cluster-key issue cluster.pem --user app --out issued");
});

const asPeer = (name, ca = "ca") =>
  `--peer-cert-file=${name}.pem --peer-key-file=${name}.key --peer-trusted-ca-file=${ca}.pem`;
const forClients = "--cert-file=node-1.pem --key-file=node-1.key --trusted-ca-file=ca.pem --client-cert-auth";
const mutual = { client: forClients, root: "--cacert=ca.pem --cert=root.pem --key=root.key" };
const key = "--cluster-key=cluster.pem";

/** `peer` and `client` are the flags of the two ports. `outsider` is the best that a mere client can show to the peer port. */
const kinds = {
  "no TLS": { peer: "", client: "", root: "", outsider: "" },
  "only encryption": {
    peer: "--peer-auto-tls",
    client: "--auto-tls",
    root: "--insecure-skip-tls-verify",
    outsider: "--peer-auto-tls",
  },
  "TLS only for clients": { ...mutual, peer: "", outsider: "" },
  "one CA": { ...mutual, peer: asPeer("node-1"), outsider: asPeer("unknown") },
  "allowed names": {
    ...mutual,
    peer: asPeer("node-1"),
    more: "--peer-cert-allowed-cn=node-1,node-2",
    insider: asPeer("node-2"),
    outsider: asPeer("app"),
  },
  "two CAs": { ...mutual, peer: asPeer("peer", "peer-ca"), outsider: asPeer("root", "peer-ca") },
  "a cluster key": {
    peer: key,
    client: "",
    root: key,
    outsider: "--peer-cert-file=issued/cert.pem --peer-key-file=issued/key.pem --peer-trusted-ca-file=issued/ca.pem",
  },
};

const serves = /ready to serve client requests/;

async function machine({ peer, client = "", more = "" }, program = "quorate") {
  const [peerPort, clientPort] = await freePorts(2);
  const peerUrl = `http${peer && "s"}://127.0.0.1:${peerPort}`;
  const clientUrl = `http${client || peer === key ? "s" : ""}://127.0.0.1:${clientPort}`;
  const name = `m${peerPort}`;
  const dataDir = scope.dir("admission");
  const urls = `--listen-peer-urls=${peerUrl} --initial-advertise-peer-urls=${peerUrl} --listen-client-urls=${clientUrl} --advertise-client-urls=${clientUrl}`;
  const spawn = (line) => {
    const args = wordsOf(
      `${line} --name=${name} --data-dir=${dataDir} --bcrypt-cost=4 ${urls} ${peer} ${client} ${more}`,
    );
    return scope.spawn({ name, command: serverCommand(program), args, cwd });
  };
  const start = (contact, flags = "") => spawn(`start --peers=${contact} ${peer ? "" : "--insecure"} ${flags}`);
  return { name, dataDir, peerUrl, clientUrl, spawn, start };
}

async function found(line, kind, program) {
  const first = await machine(kind, program);
  const process =
    line === "start" ? first.start(first.peerUrl) : first.spawn(`--initial-cluster=${first.name}=${first.peerUrl}`);
  if (line === "start")
    await succeed(`quorate init --peers=${first.peerUrl} ${kind.peer || "--insecure"} --timeout=60s`);
  await process.waitForOutput(serves, 60_000);
  const cluster = { ...first, process, root: kind.root };
  cluster.ctl = (words) => `quoratectl --endpoints=${first.clientUrl} ${cluster.root} ${words}`;
  return cluster;
}

async function enableUsers(cluster) {
  for (const words of ["user add root:secret", "auth enable"]) await succeed(cluster.ctl(words));
  cluster.root += " --user=root:secret";
}

const endings = {
  joins: serves,
  unannounced: /admits only machines that a client has announced/,
  distrusted: /is from a CA of the clients/,
  "no connection": /No answer from \S+ \((?!did not answer)/,
};

async function endingOf(process) {
  await process.waitForOutput(
    new RegExp(
      Object.values(endings)
        .map(({ source }) => source)
        .join("|"),
    ),
    60_000,
  );
  return Object.keys(endings).find((name) => endings[name].test(process.output));
}

/** A standby gets all keys, but leaves the quorum alone. */
async function apply(cluster, peer) {
  const process = (await machine({ peer })).start(cluster.peerUrl, "--standby");
  const ending = await endingOf(process);
  if (ending !== "joins") await process.kill();
  return ending;
}

async function isWeak(cluster) {
  const { findings } = JSON.parse((await run(cluster.ctl("doctor -w json"))).stdout);
  return findings.some(({ code, evidence }) => code === "peer-port-weaker" && evidence.join().includes(cluster.name));
}

/** Reads without a certificate and without a password. */
async function canRead({ clientUrl }) {
  const { stdout } = await runProgram("curl", [
    "-sk",
    "--noproxy",
    "*",
    `${clientUrl}/v3/kv/range`,
    "-d",
    '{"key":"YQ=="}',
  ]);
  return stdout.includes('"revision"');
}

// Each state has: a stranger reads at the client port, doctor reports the peer port, and what becomes of an outsider.
// The last column is a machine with the settings of a member, while users are on.
test.each([
  ["flags", "no TLS", [true, false, "joins"], [false, true, "unannounced"]],
  ["flags", "only encryption", [true, false, "joins"], [false, true, "unannounced"]],
  ["flags", "TLS only for clients", [false, true, "unannounced"], [false, true, "unannounced"]],
  ["flags", "one CA", [false, false, "unannounced"], [false, true, "unannounced"], "unannounced"],
  ["flags", "allowed names", [false, false, "no connection"], [false, false, "no connection"], "unannounced"],
  ["flags", "two CAs", [false, false, "no connection"], [false, false, "no connection"], "unannounced"],
  ["start", "no TLS", [true, false, "joins"], [false, true, "joins"]],
  ["start", "only encryption", [true, false, "joins"], [false, true, "joins"]],
  ["start", "TLS only for clients", [false, true, "joins"], [false, true, "joins"]],
  ["start", "one CA", [false, false, "joins"], [false, true, "distrusted"], "joins"],
  ["start", "allowed names", [false, false, "no connection"], [false, false, "no connection"], "joins"],
  ["start", "two CAs", [false, false, "no connection"], [false, false, "no connection"], "joins"],
  ["start", "a cluster key", [false, false, "no connection"], [false, false, "no connection"], "joins"],
])(
  "a cluster with the %s line and %s admits on its own terms",
  async (line, name, withoutUsers, withUsers, insider) => {
    const kind = kinds[name];
    const cluster = await found(line, kind);
    const look = async (outsider) => [await canRead(cluster), await isWeak(cluster), await apply(cluster, outsider)];
    // A certificate that has joined is that of a member from then on.
    expect(await look(kind.outsider.replaceAll("unknown", "app"))).toEqual(withoutUsers);
    await enableUsers(cluster);
    expect(await look(kind.outsider)).toEqual(withUsers);
    if (insider !== undefined) expect(await apply(cluster, kind.insider ?? kind.peer)).toBe(insider);
  },
);

/** Runs the commands in the log of a waiting machine as root. */
async function announce(cluster, process) {
  const env = { ETCDCTL_ENDPOINTS: cluster.clientUrl, ETCDCTL_DIAL_TIMEOUT: "30s", ETCDCTL_COMMAND_TIMEOUT: "30s" };
  for (const [, command] of /To announce this machine.*/.exec(process.output)[0].matchAll(/`(.*?)`/g)) {
    const line = `${command.replace("quoratectl", ownBinary("quoratectl"))} ${cluster.root}`;
    expect(await runProgram("sh", ["-c", line], { cwd, env, timeoutMs: 90_000 }), line).toMatchObject({ code: 0 });
  }
  await process.waitForOutput(serves, 60_000);
}

test("the printed command admits a machine, which then returns from a lost disk, but not as a namesake", async () => {
  const cluster = await found("flags", kinds["no TLS"]);
  await enableUsers(cluster);
  const second = await machine({ peer: "" });
  const waiting = second.start(cluster.peerUrl, "--standby");
  expect(await endingOf(waiting)).toBe("unannounced");
  await announce(cluster, waiting);
  await waiting.kill();
  rmSync(`${second.dataDir}/member`, { recursive: true });
  const returned = second.start(cluster.peerUrl, "--standby");
  expect(await endingOf(returned)).toBe("joins");
  await returned.kill();
  const other = await machine({ peer: "", more: `--name=${second.name}` });
  const list = `${cluster.name}=${cluster.peerUrl},${second.name}=${other.peerUrl}`;
  const namesake = other.spawn(`--rejoin --initial-cluster-state=existing --initial-cluster=${list}`);
  expect(await endingOf(namesake)).toBe("unannounced");
  await namesake.kill();
  const started = other.start(cluster.peerUrl);
  expect(await endingOf(started)).toBe("unannounced");
  await announce(cluster, started);
});

test("with one CA and users, the first advice replaces a dead voter by a machine with a new name", async () => {
  const kind = kinds["one CA"];
  const cluster = await found("start", kind);
  const others = [(await machine(kind)).start(cluster.peerUrl), (await machine(kind)).start(cluster.peerUrl)];
  const shows = (text) =>
    expect.poll(() => succeed(cluster.ctl("member status")), { timeout: 90_000, interval: 500 }).toMatch(text);
  await shows(/3 of 3.*nothing to do/s);
  await enableUsers(cluster);
  await others[1].kill();
  await shows(/^DEGRADED.*unreachable/);
  const waiting = (await machine({ ...kind, peer: asPeer("node-2") })).start(cluster.peerUrl);
  expect(await endingOf(waiting)).toBe("distrusted");
  await announce(cluster, waiting);
  await shows(/^OK.*3 of 3/s);
});

test("with one CA and users, only root and the members can forward an operation or recover", async () => {
  const cluster = await found("flags", kinds["one CA"]);
  await enableUsers(cluster);
  await succeed(cluster.ctl("user add app --no-password"));
  const follower = await machine({ peer: asPeer("node-2") });
  const second = follower.start(cluster.peerUrl);
  await endingOf(second);
  await announce(cluster, second);
  await cluster.process.waitForOutput(/promote member/, 60_000);
  await succeed(
    `quoratectl --endpoints=${follower.clientUrl} --user=root:secret member plan --add m9=https://127.0.0.1:1`,
  );
  await second.kill();
  const recover = (name, more = "") =>
    run(`quorate recover --peers=${cluster.peerUrl} ${asPeer(name)} --timeout=30s ${more}`);
  for (const [name, more] of [
    ["app", ""],
    ["unknown", ""],
    ["app", `--keep=${cluster.name}`],
  ])
    expect(await recover(name, `--yes ${more}`)).toMatchObject({
      code: 1,
      stdout: "",
      stderr: expect.stringMatching(endings.distrusted),
    });
  // A caller may skip the report, which has the refusal.
  const order = { pause: { badge: "", term: 9 } };
  for (const request of [order, { operation: { clusterId: "1", call: "plan", request: "" } }]) {
    const curl = wordsOf(
      `-s --noproxy * --cacert ca.pem --cert app.pem --key app.key ${cluster.peerUrl}/quorate/identity -d ${JSON.stringify(request)}`,
    );
    expect((await runProgram("curl", curl, { cwd })).stdout).toMatch(endings.distrusted);
  }
  for (const name of ["node-1", "node-2"]) expect((await recover(name)).stdout).toContain(cluster.name);
  expect(await recover("root", "--yes")).toMatchObject({ code: 0 });
  await succeed(cluster.ctl("put a 1"));
});

test("with one CA and users, a follower forwards an operation after its alternative names have changed", async () => {
  const issue = (names) => certificates.certificate("nameless", { subject: "/O=tests", names });
  issue("IP:127.0.0.1,DNS:a");
  const cluster = await found("start", kinds["one CA"]);
  const follower = await machine({ ...kinds["one CA"], peer: asPeer("nameless") });
  const process = follower.start(cluster.peerUrl, "--standby");
  expect(await endingOf(process)).toBe("joins");
  await enableUsers(cluster);
  const plan = `quoratectl --endpoints=${follower.clientUrl} ${cluster.root} member plan --add m9=https://127.0.0.1:1`;
  await succeed(plan);
  issue("IP:127.0.0.1,DNS:a,DNS:b");
  // The open connection still shows the old certificate. A restart of the leader replaces it.
  await pause(2000);
  await succeed(plan);
  await cluster.process.stop();
  cluster.start(cluster.peerUrl);
  await expect.poll(() => run(plan), { timeout: 30_000, interval: 500 }).toMatchObject({ code: 0 });
});

test.skipIf(serverCommand("etcd-3.6") === undefined).each([
  ["no TLS", [false, true]],
  ["TLS only for clients", [true, true]],
  ["one CA", [false, true]],
  ["allowed names", [false, false]],
  ["two CAs", [false, false]],
])("doctor judges the peer port of etcd with %s, without and with users", async (name, expected) => {
  const cluster = await found("flags", kinds[name], "etcd-3.6");
  const before = await isWeak(cluster);
  await enableUsers(cluster);
  expect([before, await isWeak(cluster)]).toEqual(expected);
});
