import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { connect, createServer, type Server, type Socket } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, test } from "vitest";
import { config } from "@quorate/config/testing";
import { isPosix } from "../../../../tests/support/system.ts";
import { checkAddresses } from "./listen-addresses.ts";

let directory: string;
const servers: Server[] = [];
beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), "quorate-listen-"));
});
afterEach(() => {
  for (const server of servers.splice(0)) server.close();
  rmSync(directory, { recursive: true, force: true });
});

async function listening(where: { port: number; host: string } | { path: string }): Promise<number> {
  const server = createServer();
  servers.push(server);
  await new Promise<void>((resolve) => server.listen(where, resolve));
  const address = server.address();
  return typeof address === "object" && address !== null ? address.port : 0;
}

function check(flags: Readonly<Record<string, string>>): Promise<void> {
  const all = { "listen-peer-urls": "http://127.0.0.1:0", "listen-client-urls": "http://127.0.0.1:0", ...flags };
  const args = Object.entries(all).map(([flag, value]) => `--${flag}=${value}`);
  return checkAddresses(config([...args, "--advertise-client-urls=http://127.0.0.1:1"]));
}

test("the error for an address in use names the flag", async () => {
  const port = await listening({ port: 0, host: "127.0.0.1" });
  await expect(check({ "listen-metrics-urls": `http://127.0.0.1:${port}` })).rejects.toThrow(
    `--listen-metrics-urls: listen tcp 127.0.0.1:${port}: bind: address already in use`,
  );
});

test("the start fails if two flags have the same address", async () => {
  const port = await listening({ port: 0, host: "127.0.0.1" });
  servers.pop()?.close();
  const url = `http://127.0.0.1:${port}`;
  await expect(check({ "listen-peer-urls": url, "listen-client-urls": url })).rejects.toThrow(
    `--listen-client-urls: listen tcp 127.0.0.1:${port}: bind: address already in use`,
  );
  await check({ "listen-client-urls": url }); // The check has closed its own listeners.
});

test.runIf(isPosix)("the check of addresses ends even if other members stay connected to its listeners", async () => {
  const port = await listening({ port: 0, host: "127.0.0.1" });
  servers.pop()?.close();
  const held: Socket[] = [];
  let over = false;
  const dial = (): void => {
    if (over) return;
    const socket = connect({ port, host: "127.0.0.1" });
    socket.once("connect", () => held.push(socket));
    socket.once("error", () => setImmediate(dial)); // No process listens yet, or the listener has just closed.
  };
  dial();
  // Many addresses keep the first listener open for the whole dial.
  const others = Array.from({ length: 50 }, (_, i) => `unix://${join(directory, `s${i}`)}`).join(",");
  try {
    await check({ "listen-peer-urls": `http://127.0.0.1:${port}`, "listen-client-urls": others });
    expect(held.length).toBeGreaterThan(0);
  } finally {
    over = true;
    for (const socket of held) socket.destroy();
  }
});

test.runIf(isPosix)(
  "a unix socket with a listener is in use, a socket without one is removed, and any other file is refused",
  async () => {
    const path = join(directory, "s");
    const flags = { "listen-client-urls": `unix://${path}` };
    const inUse = `--listen-client-urls: listen unix ${path}: bind: address already in use`;
    await check(flags);
    await listening({ path });
    await expect(check(flags)).rejects.toThrow(inUse);
    await check({});
    servers.pop()?.close();
    const left = join(directory, "left");
    await leave(left);
    await check({ "listen-client-urls": `unix://${left}` });
    writeFileSync(path, "precious");
    await expect(check(flags)).rejects.toThrow(inUse);
  },
);

/** Creates a socket file as a killed process leaves it. */
async function leave(path: string): Promise<void> {
  const { spawnSync } = await import("node:child_process");
  const script = `require("net").createServer().listen(${JSON.stringify(path)}, () => process.kill(process.pid, "SIGKILL"))`;
  spawnSync(process.execPath, ["-e", script]);
}
