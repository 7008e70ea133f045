import { ownBinary } from "./binaries.ts";
import type { ServerCluster, ServerMember } from "./cluster.ts";
import { runProgram } from "./program.ts";

/** Starts the prepared members with `quorate start` and without TLS, and runs `quorate init`. Returns its output. */
export async function bootstrapCluster(
  { members }: ServerCluster,
  flagsOf: (member: ServerMember) => string[],
): Promise<string> {
  const line = [`--peers=${members.map(({ peerUrl }) => peerUrl).join()}`, "--insecure"];
  for (const member of members) {
    const own = member.flags.filter((flag) => !flag.startsWith("--initial-cluster"));
    member.flags = ["start", ...line, ...own, ...flagsOf(member)];
    member.start();
  }
  const args = ["init", ...line, "--timeout=60s"];
  const { code, stdout, stderr } = await runProgram(ownBinary("quorate"), args, { timeoutMs: 120_000 });
  if (code !== 0) throw new Error(stdout + stderr);
  return stdout;
}
