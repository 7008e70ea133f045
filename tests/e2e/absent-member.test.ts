/** A member has no stream to a leader that has joined while it was off, so its entries arrive as posts. */
import { expect, test } from "vitest";
import { scopeOfTest } from "../library/support.ts";
import { buildRelease, hasRelease, previousRelease } from "../releases/program.ts";
import { ownBinary, runProgram, scaled, ServerCluster, waitFor } from "../support/index.ts";

test.for(scaled(["quorate"], ["quorate", previousRelease]))(
  "a voter that has missed a joint change catches up from a leader of %s that it does not know",
  { timeout: 300_000 },
  async (release, { skip }) => {
    skip(release !== "quorate" && !hasRelease(release), "the history of git lacks this release");
    const program = release === "quorate" ? release : await buildRelease(scopeOfTest(), release);
    const cluster = await ServerCluster.create(scopeOfTest(), { program, members: 4 });
    const [m1, m2, m3, m4] = cluster.members;
    const ctl = async ({ clientUrl }, line) => {
      const args = [`--endpoints=${clientUrl}`, "--dial-timeout=30s", "--command-timeout=30s", ...line.split(" ")];
      const { code, stdout, stderr } = await runProgram(ownBinary("quoratectl"), args, { timeoutMs: 90_000 });
      expect(code, stdout + stderr).toBe(0);
      return stdout;
    };
    const founders = [m1, m2, m3];
    for (const member of founders) {
      member.flags.push(`--initial-cluster=${founders.map(({ name, peerUrl }) => `${name}=${peerUrl}`).join()}`);
      member.start();
    }
    await Promise.all(founders.map((member) => member.ready()));
    await m3.stop();
    m4.startJoining([m2.clientUrl], "--learner");
    await m4.process.waitForOutput(/ready to serve client requests/, 60_000);
    const hasJoined = async () => (await ctl(m2, "member history")).includes("succeeded");
    await waitFor("the end of the join", hasJoined, { timeoutMs: 60_000 });
    await ctl(m2, "member apply --promote m4 --remove m1 --yes");
    await ctl(m2, "put k v");
    await m2.kill();
    m3.program = "quorate";
    m3.start();
    await m3.ready();
    expect(await ctl(m3, "get k")).toBe("k\nv\n");
  },
);
