import { spawnSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { createServer, type AddressInfo } from "node:net";
import { join } from "node:path";
import { afterAll, describe, expect, test } from "vitest";
import { freePorts, ownBinary, Program, Scope } from "../support/index.ts";

const scope = new Scope();
// Accepts connections and never answers, so a member that wants to join waits for it.
const silent = createServer();
afterAll(async () => {
  silent.close();
  await scope.close();
});

/** Runs a program as process 1 of a new PID namespace, as in a container. */
const container = ["--pid", "--fork", "--mount-proc", "--kill-child"];
const canIsolate = spawnSync("unshare", [...container, "true"]).status === 0;

/** Sends SIGTERM to process 1 of the container, not to `unshare`. */
function terminate({ pid }: Program): void {
  const [first] = readFileSync(`/proc/${pid}/task/${pid}/children`, "utf8").split(" ");
  process.kill(Number(first), "SIGTERM");
}

describe.skipIf(!canIsolate)("process 1 of a container", () => {
  test("SIGTERM ends a starting member, a gateway and a proxy in a container", async () => {
    const ports = await freePorts(4);
    const [client, peer, gateway, proxy] = ports.map((port) => `127.0.0.1:${port}`) as [string, string, string, string];
    await new Promise<void>((resolve) => silent.listen(0, "127.0.0.1", resolve));
    const other = `127.0.0.1:${(silent.address() as AddressInfo).port}`;
    const commands = {
      "starting an etcd server": [
        ...["--name=m", `--data-dir=${join(scope.dir("first"), "m")}`, "--initial-cluster-state=existing"],
        ...[`--listen-client-urls=http://${client}`, `--advertise-client-urls=http://${client}`],
        ...[`--listen-peer-urls=http://${peer}`, `--initial-advertise-peer-urls=http://${peer}`],
        `--initial-cluster=m=http://${peer},other=http://${other}`,
      ],
      "ready to proxy client requests": ["gateway", "start", `--endpoints=${other}`, `--listen-addr=${gateway}`],
      "started gRPC proxy": ["grpc-proxy", "start", `--endpoints=${other}`, `--listen-addr=${proxy}`],
    };
    for (const [ready, args] of Object.entries(commands)) {
      const program = new Program({
        name: args[0] ?? "",
        command: "unshare",
        args: [...container, ownBinary("quorate"), ...args],
      });
      await program.waitForOutput(new RegExp(ready));
      terminate(program);
      expect(await program.waitForExit()).toEqual({ code: 0, signal: null });
    }
  });
});
