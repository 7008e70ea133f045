/** Machines that come and go, with real processes and a cluster key. `member` has the other orders in virtual time. */
import { rmSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { scopeOfTest } from "../library/support.ts";
import { freePorts, ownBinary, runProgram, ServerCluster, type ServerMember, waitFor } from "../support/index.ts";

async function run(program: "quorate" | "quoratectl" | "quorateutl", ...args: string[]): Promise<string> {
  const { code, stdout, stderr } = await runProgram(ownBinary(program), args, { timeoutMs: 120_000 });
  expect(code, stdout + stderr).toBe(0);
  return stdout;
}

const secure = (text: string): string => text.replaceAll("http:", "https:");
const peersOf = (some: ServerMember[]): string => secure(`--peers=${some.map(({ peerUrl }) => peerUrl).join()}`);

test("a cluster keeps three voters and its data while all machines are replaced", { timeout: 240_000 }, async () => {
  // A stop waits for its swap for 5 s and two election timeouts, which must suffice on a busy machine too.
  const flags = ["--election-timeout=5000", "--unsafe-no-fsync"];
  const { members } = await ServerCluster.create(scopeOfTest(), { program: "quorate", members: 7, flags });
  const ports = await freePorts(members.length);
  const file = join(scopeOfTest().dir("key"), "cluster.pem");
  const key = `--cluster-key=${file}`;
  await run("quorateutl", "cluster-key", "new", file);
  const founders = members.slice(0, 3);
  const probeOf = (member: ServerMember): string => `http://127.0.0.1:${ports[members.indexOf(member)]}`;
  for (const member of members) {
    const own = member.flags.filter((flag) => !flag.startsWith("--initial-cluster")).map(secure);
    const peers = peersOf(founders.includes(member) ? founders : members);
    member.flags = ["start", peers, key, ...own, `--listen-metrics-urls=${probeOf(member)}`];
  }
  const start = async (member: ServerMember): Promise<void> => {
    member.start();
    const isReady = async () => (await fetch(`${probeOf(member)}/readyz`)).ok;
    await waitFor(`${member.name} to be ready`, isReady, { timeoutMs: 60_000 });
  };
  const ctl = ({ clientUrl }: ServerMember, ...words: string[]) =>
    run("quoratectl", `--endpoints=${secure(clientUrl)}`, key, "--command-timeout=20s", ...words);
  const votersAt = async (member: ServerMember): Promise<string> => {
    const rows: Record<string, string>[] = JSON.parse(await ctl(member, "member", "status", "-w", "json")).members;
    return rows
      .flatMap(({ name, role }) => (role === "voter" ? [name] : []))
      .sort((a, b) => a.localeCompare(b))
      .join(" ");
  };
  await Promise.all([...founders.map(start), run("quorate", "init", peersOf(founders), key, "--timeout=60s")]);
  const [m1, m2, m3, m4, m5, m6, m7] = members;
  await ctl(m1, "put", "k", "kept");

  await start(m4);
  await m1.stop(60_000);
  expect(await votersAt(m4)).toBe("m2 m3 m4");
  await Promise.all([start(m5), start(m6)]);
  await Promise.all([m2.stop(60_000), m3.stop(60_000)]);
  expect(await votersAt(m6)).toBe("m4 m5 m6");

  await m4.kill();
  await start(m7);
  expect(await votersAt(m7)).toBe("m5 m6 m7");

  // A member with a lost disk is ready only with its vote, so the next failure leaves a quorum.
  await m5.kill();
  rmSync(m5.dataDir, { recursive: true });
  await start(m5);
  await m6.kill();
  await waitFor("a write", () => ctl(m5, "put", "last", "v"), { timeoutMs: 60_000 });
  expect(await ctl(m5, "get", "k")).toBe("k\nkept\n");
});
