/**
 * A container's store is published at port 12379 of a host, which has its own store at the address that the container
 * advertises. Both have the same IDs.
 */
import { join } from "node:path";
import { describe, expect, test } from "vitest";
import { scopeOfTest } from "../library/support.ts";
import { ownBinary, pause, realBinary, repositoryRoot, waitFor } from "../support/index.ts";
import { canHaveOwnNetwork, OwnNetwork } from "../support/own-network.ts";

const [quorate, quoratectl] = ["quorate", "quoratectl"].map(ownBinary);
const etcd = realBinary("etcd-3.7");
const [published, local, gateway, proxy] = [12379, 2379, 3001, 3002].map((port) => `127.0.0.1:${port}`);

const mapping = `const net = require("node:net");
  net.createServer((from) => {
    const to = net.connect(2379, "container");
    for (const [a, b] of [[from, to], [to, from]]) a.on("error", () => b.destroy()).on("close", () => b.destroy()).pipe(b);
  }).listen(12379, "127.0.0.1", () => console.log("listens"));`;

const writer = `import { connect } from ${JSON.stringify(join(repositoryRoot, "packages/client/dist/index.mjs"))};
  const keys = connect({ endpoints: ["${published}"], timeoutMs: 500 }).keyspace("");
  for (let i = 0; ; i++) {
    console.log(await keys.put("client", String(i)).then(() => "written", () => "failed"));
    await new Promise((resolve) => setTimeout(resolve, 100));
  }`;

describe.runIf(canHaveOwnNetwork && etcd !== undefined)("a store behind a port mapping", { timeout: 120_000 }, () => {
  test.each([
    ["Quorate", "127.0.0.1"],
    ["etcd", "127.0.0.1"],
    ["Quorate", "host"],
    ["etcd", "host"],
  ])("programs stay with %s through a restart, although it advertises %s", async (program, advertised) => {
    const network = new OwnNetwork(scopeOfTest());
    const [host, container] = [await network.add("host"), await network.add("container")];
    const start = async (machine) => {
      const flags = ["--listen-client-urls=http://0.0.0.0:2379", `--advertise-client-urls=http://${advertised}:2379`];
      const member = machine.spawn(program === "etcd" ? etcd : quorate, ...flags);
      await member.waitForOutput(/serving client traffic/);
      return member;
    };
    const run = (endpoint, ...words) => host.run(quoratectl, `--endpoints=${endpoint}`, ...words);
    const said = async (endpoint, ...words) => {
      const { code, stdout, stderr } = await run(endpoint, ...words);
      expect(code, stdout + stderr).toBe(0);
      return stdout;
    };
    const [, member] = await Promise.all([start(host), start(container)]);
    await host.spawn(process.execPath, "-e", mapping).waitForOutput(/listens/);

    // The two stores are still equal in everything.
    expect(await said(published, "endpoint", "status", "--cluster")).toMatch(/^127.0.0.1:12379, [^\n]*\n$/);
    const diagnosis = (await run(published, "doctor")).stdout;
    expect(diagnosis).toContain("another store with the same IDs answers");
    expect(diagnosis).not.toContain("split-cluster");
    expect((await run(`${published},${local}`, "doctor")).stdout).toContain("2 clusters with the same ID");

    const fronts = Object.entries({ gateway, "grpc-proxy": proxy }).map(([command, address]) =>
      host.spawn(quorate, command, "start", `--listen-addr=${address}`, `--endpoints=${published}`),
    );
    for (const front of fronts) await front.waitForOutput(/started gRPC proxy|ready to proxy client requests/);
    const client = host.spawn(process.execPath, "--input-type=module", "-e", writer);
    await client.waitForOutput(/written/);
    // Each program reads the members every two seconds.
    await pause(2500);
    for (const front of [gateway, proxy]) await said(front, "put", `before ${front}`, "v");
    await member.kill();
    await client.waitForOutput(/(failed\n){3}/);
    for (const front of [gateway, proxy])
      expect((await run(front, "--command-timeout=1s", "put", "during", "v")).code).not.toBe(0);
    await start(container);
    await client.waitForOutput(/failed\nwritten/);
    for (const front of [gateway, proxy]) await waitFor("a put", () => said(front, "put", `after ${front}`, "v"));

    const keysAt = async (endpoint) => (await said(endpoint, "get", "", "--prefix", "--keys-only")).match(/.+/g) ?? [];
    expect(await keysAt(local)).toEqual([]);
    expect(await keysAt(published)).toEqual(
      expect.arrayContaining([`after ${gateway}`, `after ${proxy}`, `before ${gateway}`, `before ${proxy}`, "client"]),
    );
    if (program === "Quorate") {
      await said(published, "compaction", "3");
      const { stderr } = await run(published, "get", "client", "--rev=2");
      expect(stderr).toContain(`--endpoints ${published}`);
      expect(stderr).not.toContain(":2379");
    }
    host.spawn(quoratectl, `--endpoints=${published}`, "make-mirror", local);
    await expect.poll(() => keysAt(local), { timeout: 20_000 }).toContain("client");
  });
});
