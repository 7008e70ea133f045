/** `quorate dev -- COMMAND` runs a command next to a fresh cluster in memory. */
import { spawn } from "node:child_process";
import { constants } from "node:os";
import { ClusterHost } from "../library/test-cluster/cluster-host.ts";
import { systemWords } from "../system-words.ts";

/** The exit codes of a shell. */
const notFound = 127;
const notExecutable = 126;
const signalled = 128;

/** Settings for another cluster, which must not reach the command. */
const isForOtherCluster = (name: string): boolean =>
  /^ETCDCTL_(ENDPOINTS|USER|PASSWORD|CACERT|CERT|KEY|DISCOVERY_SRV\w*|AUTH_JWT_TOKEN)$/.test(name.trim());

/** Returns the exit code of the command. The cluster ends with this process. */
export async function runWithCluster([program = "", ...args]: readonly string[], members: number): Promise<number> {
  const cluster = await new ClusterHost().start({ members, seed: [], hasTls: false, root: undefined });
  const env = {
    ...Object.fromEntries(Object.entries(process.env).filter(([name]) => !isForOtherCluster(name))),
    ETCDCTL_ENDPOINTS: cluster.members.map(({ endpoint }) => endpoint).join(),
  };
  const child = spawn(program, args, { env, stdio: "inherit" });
  for (const signal of ["SIGTERM", "SIGHUP"] as const) process.on(signal, () => child.kill(signal));
  // A terminal sends Ctrl-C to the command too. It may still need the cluster to clean up.
  process.on("SIGINT", () => process.stdin.isTTY || child.kill("SIGINT"));
  return await new Promise((resolve) => {
    child.once("exit", (code, signal) =>
      resolve(signal === null ? (code ?? 1) : signalled + constants.signals[signal]),
    );
    child.once("error", ({ code = "", message }: NodeJS.ErrnoException) => {
      const advice = /\s/.test(program) ? "; pass each word as an argument, or use sh -c" : "";
      const why = code === "ENOENT" ? `command not found${advice}` : (systemWords[code] ?? message);
      process.stderr.write(`Error: cannot run ${JSON.stringify(program)}: ${why}\n`);
      resolve(code === "ENOENT" ? notFound : notExecutable);
    });
  });
}
