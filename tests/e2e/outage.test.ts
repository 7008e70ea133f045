/** TCP keepalive with the real timers of the kernel, so this takes three minutes. */
import { Certificates } from "@quorate/platform/testing";
import { expect, test } from "vitest";
import { scopeOfTest } from "../library/support.ts";
import { ownBinary, pause, realBinary, waitFor } from "../support/index.ts";
import { canHaveOwnNetwork, OwnNetwork } from "../support/own-network.ts";

const [etcdctl, curl] = ["etcdctl-3.6", "curl"].map(realBinary);
const other = process.env["QUORATE_PROGRAM"];
const program = other === undefined ? [process.execPath, ownBinary("quorate")] : [realBinary(other)];

test.runIf(canHaveOwnNetwork && etcdctl && curl)(
  "idle watches go on after an outage of 45 s, and a client that has vanished stops waiting for its lock",
  { timeout: 400_000 },
  async () => {
    const scope = scopeOfTest();
    const files = new Certificates();
    scope.defer(() => files.remove());
    files.createCa("ca");
    files.certificate("member", { names: "DNS:server" });
    const network = new OwnNetwork(scope);
    const server = await network.add("server");
    const edge = await network.add("edge");
    const client = await network.add("client");
    const gone = await network.add("gone");
    const ctl = async (...args: string[]) => (await server.run(etcdctl, ...args)).stdout;

    const flags = [
      "--listen-client-urls=http://0.0.0.0:2379,https://0.0.0.0:2479",
      "--advertise-client-urls=http://server:2379",
      `--cert-file=${files.path("member.pem")}`,
      `--key-file=${files.path("member.key")}`,
    ];
    await server.spawn(...program, ...flags).waitForOutput(/ready to serve client requests/);
    const endpoints = ["http://server:2379", "https://server:2479"];
    // The machine `edge` loses both the member and the client.
    for (const machine of [server, edge]) {
      for (const [name, port, ...own] of [
        ["grpc-proxy", 3000, "--advertise-client-url=127.0.0.1:3000"],
        ["gateway", 3001],
      ]) {
        const addresses = [`--listen-addr=0.0.0.0:${port}`, "--endpoints=server:2379", ...own];
        const front = machine.spawn(...program, name, "start", ...addresses);
        await front.waitForOutput(/ready to proxy|started gRPC proxy/);
        endpoints.push(`http://${machine.name}:${port}`);
      }
    }
    await ctl("put", "key", "before");
    // Like most programs, these clients send no pings.
    const watch = ["watch", "key", "--rev=1", "--keepalive-time=0", `--cacert=${files.path("ca.pem")}`];
    const watches = endpoints.map((endpoint) => client.spawn(etcdctl, `--endpoints=${endpoint}`, ...watch));
    for (const one of watches) await one.waitForOutput(/before/);

    const lockKeys = async () => (await ctl("get", "--prefix", "lock/")).match(/lock\//g)?.length;
    await ctl("put", "lock/holder", "");
    for (const [at, port] of [2379, 3001].entries()) {
      const post = (path: string, body: object) => [curl, `server:${port}/v3/${path}`, "-d", JSON.stringify(body)];
      await gone.run(...post("lease/grant", { ID: at + 1, TTL: 3600 }));
      gone.spawn(...post("lock/lock", { name: btoa("lock"), lease: at + 1 }));
    }
    await waitFor("two waiting clients", async () => (await lockKeys()) === 3);
    // Delayed acknowledgements of pings must have left, or TCP would retransmit them instead of probing.
    await pause(3000);

    for (const { name } of [edge, client, gone]) await server.run("ip", "link", "set", `to-${name}`, "nomaster");
    await pause(45_000);
    for (const { name } of [edge, client]) await server.run("ip", "link", "set", `to-${name}`, "master", "hub");
    await ctl("put", "key", "after");
    const silent = () => endpoints.filter((_, at) => !watches[at].output.includes("after"));
    await expect.poll(silent, { timeout: 60_000 }).toEqual([]);
    expect(await lockKeys()).toBe(3);
    await expect.poll(lockKeys, { timeout: 180_000, interval: 2000 }).toBe(1);
  },
);
