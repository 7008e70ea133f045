import { connect, type Socket } from "node:net";
import { join } from "node:path";
import { Client } from "@quorate/client";
import { afterEach, expect, test } from "vitest";
import { ctlOk, freePorts, ownBinary, runProgram, Scope, ServerCluster, waitFor } from "../support/index.ts";

const scope = new Scope();
afterEach(() => scope.close());

/** Runs the server with a limit of open files. */
const limited = (files: number): string[] => ["-c", `ulimit -n ${files}; exec "$0" "$@"`, ownBinary("quorate")];

test.each(["client", "peer"])(
  "a member with very many connections to its %s port still has file descriptors for clients, log and snapshots",
  async (port) => {
    const [client, peer] = (await freePorts(2)).map((port) => `http://127.0.0.1:${port}`) as [string, string];
    const dir = scope.dir("descriptors");
    const flags = [
      `--data-dir=${join(dir, "data")}`,
      `--listen-client-urls=${client}`,
      `--advertise-client-urls=${client}`,
      `--listen-peer-urls=${peer}`,
      `--initial-advertise-peer-urls=${peer}`,
      `--initial-cluster=default=${peer}`,
      "--snapshot-count=10",
    ];
    const member = scope.spawn({ name: "member", command: "bash", args: [...limited(200), ...flags] });
    await waitFor("the member", () => member.output.includes("ready to serve client requests"));
    const sockets = Array.from({ length: 400 }, (): Socket => {
      const socket = connect(Number(new URL(port === "client" ? client : peer).port), "127.0.0.1");
      socket.on("error", () => undefined);
      return socket;
    });
    scope.defer(() => {
      for (const socket of sockets) socket.destroy();
    });
    // The refused connections are closed. Give up some of the others, so that there is a place for new ones.
    const open = (): Socket[] => sockets.filter((socket) => !socket.destroyed);
    await waitFor("the end of the refused connections", () => open().length <= 100);
    if (port === "client") expect(member.output).toContain("refused a client connection");
    const endpoints = [client];
    // A connection that the member has not accepted yet may take a freed place.
    await waitFor("a free place", () => {
      for (const socket of open().slice(0, 20)) socket.destroy();
      return ctlOk(["put", "first", "v"], { program: ownBinary("quoratectl"), endpoints });
    });
    for (let i = 0; i < 25; i++) {
      const writer = new Client({ endpoints, followMembers: false });
      await writer.put({ key: Buffer.from(`k${i}`) });
      await writer.close();
    }
    await ctlOk(["snapshot", "save", join(dir, "backup.db")], { program: ownBinary("quoratectl"), endpoints });
    expect(member.output).not.toContain("EMFILE");
  },
);

test("a member does not start if it may open only a few files, and says how to raise the limit", async () => {
  const { code, stdout, stderr } = await runProgram("bash", [...limited(120), `--data-dir=${scope.dir("few")}`]);
  expect(code).toBe(1);
  expect(stdout + stderr).toContain("set a higher limit, for example with `ulimit -n 65536`");
});

test("clients with very many connections to a proxy do not keep it from connecting to the cluster again", async () => {
  const cluster = await ServerCluster.start(scope, { program: "quorate", members: 1 });
  const [listen = 0] = await freePorts(1);
  const flags = ["grpc-proxy", "start", `--listen-addr=127.0.0.1:${listen}`, `--endpoints=${cluster.endpoints[0]}`];
  const proxy = scope.spawn({ name: "proxy", command: "bash", args: [...limited(100), ...flags] });
  await proxy.waitForOutput(/started gRPC proxy/);
  const client = new Client({ endpoints: [`127.0.0.1:${listen}`], followMembers: false });
  scope.defer(() => client.close());
  await client.range({ key: Buffer.from("k") });
  const sockets: Socket[] = [];
  const connectMore = setInterval(() => {
    for (let i = 0; i < 20; i++) sockets.push(connect(listen, "127.0.0.1").on("error", () => undefined));
  }, 20);
  scope.defer(() => {
    clearInterval(connectMore);
    for (const socket of sockets) socket.destroy();
  });
  await waitFor("the first connections", () => sockets.length > 200);
  const [member] = cluster.members;
  await member?.kill();
  await waitFor("more connections", () => sockets.length > 1000);
  member?.start();
  await client.range({ key: Buffer.from("k") }, { timeoutMs: 20_000 });
  expect(proxy.output).toContain("refused a client connection");
}, 60_000);
