/** Sends bursts of large puts with etcd's Go client. The kernel limits the memory of the members if it can. */
import { existsSync, readFileSync } from "node:fs";
import { afterAll, expect, test } from "vitest";
import { memoryLimiter } from "../endurance/memory-limit.ts";
import { ownBinary, realBinary, runProgram, Scope, ServerCluster, type ServerMember } from "../support/index.ts";

const generator = realBinary("benchmark");
const limitMib = 512;
const scope = new Scope();
afterAll(() => scope.close());

/** Sends all puts at once, and returns the different errors. */
async function errorsOfBurst(member: ServerMember, burst: { puts: number; connections: number }): Promise<string[]> {
  const sizes = [`--total=${burst.puts}`, `--clients=${burst.puts}`, `--conns=${burst.connections}`];
  const args = ["put", `--endpoints=${member.clientUrl}`, "--val-size=100000", ...sizes];
  const { code, stdout, stderr } = await runProgram(generator as string, args, { timeoutMs: 120_000 });
  expect(code, stderr).toBe(0);
  return stdout.split("Error distribution:")[1]?.trim().split("\n") ?? [];
}

test.skipIf(generator === undefined || !existsSync("/proc/self/status"))(
  "members with 512 MiB accept 500 puts of 100 kB at once, refuse a part of 5,000, and stay within their memory",
  { timeout: 300_000 },
  async () => {
    // On a busy machine, the default would cause elections and timeouts.
    const flags = [`--memory-limit=${limitMib}MiB`, "--election-timeout=5000"];
    const cluster = await ServerCluster.create(scope, { program: "/usr/bin/env", flags });
    for (const member of cluster.members)
      member.flags.unshift(...(memoryLimiter(scope, limitMib * 2 ** 20) ?? []), process.execPath, ownBinary("quorate"));
    cluster.startAll();
    await cluster.ready();
    const leader = await cluster.leader();
    const follower = cluster.members.find((member) => member !== leader) as ServerMember;

    for (const member of [leader, follower])
      for (const connections of [1, 500]) expect(await errorsOfBurst(member, { puts: 500, connections })).toEqual([]);

    const errors = await errorsOfBurst(follower, { puts: 5000, connections: 1 });
    expect(errors).not.toEqual([]);
    // If the client opens most calls before it sends their values, the budget for open calls is the first to be full.
    for (const error of errors) expect(error).toMatch(/too many (large |incomplete )?requests|REFUSED_STREAM/);
    for (const member of cluster.members) {
      const peakKib = /^VmHWM:\s+(\d+)/m.exec(readFileSync(`/proc/${member.process.pid}/status`, "utf8"))?.[1];
      expect(Number(peakKib) / 1024).toBeLessThan(limitMib);
    }
  },
);
