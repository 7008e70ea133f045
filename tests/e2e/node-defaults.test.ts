/** The commands replace Node's defaults for signals and sockets. */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { expect, test } from "vitest";
import { scopeOfTest } from "../library/support.ts";
import { freePorts, ownBinary, type Program } from "../support/index.ts";
import { isPosix } from "../support/system.ts";

/** Prints the backlog of each TCP listener. It answers SIGWINCH, which arrives after the signals that were sent before. */
const probe = `
  import net from "node:net";
  const { listen } = net.Server.prototype;
  net.Server.prototype.listen = function (...args) {
    console.error("listens", args[0].port, args[0].backlog);
    return listen.apply(this, args);
  };
  process.on("SIGWINCH", () => console.error("alive", net.getDefaultAutoSelectFamilyAttemptTimeout()));`;

function start(name: "quorate" | "quoratectl", args: readonly string[], launcher = name): Program {
  const scope = scopeOfTest();
  const cwd = scope.dir();
  writeFileSync(join(cwd, "probe.mjs"), probe);
  const env = { _: launcher, NODE_OPTIONS: `--import=${pathToFileURL(join(cwd, "probe.mjs")).href}` };
  return scope.spawn({ name, command: ownBinary(name), args, cwd, env });
}

test.runIf(isPosix)(
  "commands ignore SIGUSR1, SIGUSR2 and SIGHUP (quoratectl only under nohup), ask for the largest backlog, and wait 500 ms for an address",
  async () => {
    const ports = await freePorts(4);
    const [client, peer, proxy, gateway] = ports.map((port) => `127.0.0.1:${port}`);
    const member = start("quorate", [
      `--listen-client-urls=http://${client}`,
      `--advertise-client-urls=http://${client}`,
      `--listen-peer-urls=http://${peer}`,
      `--initial-advertise-peer-urls=http://${peer}`,
      `--initial-cluster=default=http://${peer}`,
    ]);
    await member.waitForOutput(/ready to serve client requests/);
    const programs = [
      member,
      start("quorate", ["grpc-proxy", "start", `--listen-addr=${proxy}`, `--endpoints=${client}`]),
      start("quorate", ["gateway", "start", `--listen-addr=${gateway}`, `--endpoints=${client}`]),
      start("quoratectl", ["lock", "held", `--endpoints=${client}`], "/usr/bin/nohup"),
    ];
    for (const program of programs) {
      await program.waitForOutput(/ready to|started gRPC proxy|held\//);
      for (const signal of ["SIGHUP", "SIGUSR1", "SIGUSR2", "SIGWINCH"] as const) program.signal(signal);
      expect((await program.waitForOutput(/alive (\d+)/))[1]).toBe("500");
    }
    const output = programs.map((program) => program.output).join("");
    expect(output).not.toMatch(/debugger|inspector/i);
    for (const port of ports) expect(output).toContain(`listens ${port} 2147483647`);

    const plain = start("quoratectl", ["lock", "plain", `--endpoints=${client}`]);
    await plain.waitForOutput(/plain\//);
    plain.signal("SIGHUP");
    expect(await plain.waitForExit()).toMatchObject({ signal: "SIGHUP" });
  },
);
