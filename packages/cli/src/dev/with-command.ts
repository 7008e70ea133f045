/** `quorate dev -- COMMAND` runs a command next to a fresh cluster in memory. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { closeSync, openSync } from "node:fs";
import { constants } from "node:os";
import { ClusterHost } from "@quorate/hosted";
import { systemWords } from "../system-words.ts";

/** The exit codes of a shell. */
const notFound = 127;
const notExecutable = 126;
const signalled = 128;

/** Settings for another cluster, which must not reach the command. */
const isForOtherCluster = (name: string): boolean =>
  /^ETCDCTL_(ENDPOINTS|USER|PASSWORD|CACERT|CERT|KEY|CREDENTIALS|CLUSTER_KEY|DISCOVERY_SRV\w*|AUTH_JWT_TOKEN)$/.test(
    name.trim(),
  );

/** Tells whether this process has a terminal, even if its input is redirected. */
function hasTerminal(): boolean {
  try {
    closeSync(openSync("/dev/tty", "r"));
    return true;
  } catch {
    return process.stdin.isTTY;
  }
}

/** Prints why the command cannot start, and returns the exit code for that. */
function refuse(program: string, { code = "", message }: NodeJS.ErrnoException): number {
  const advice = /\s/.test(program) ? "; pass each word as an argument, or use sh -c" : "";
  const why = code === "ENOENT" ? `command not found${advice}` : (systemWords[code] ?? message);
  process.stderr.write(`Error: cannot run ${JSON.stringify(program)}: ${why}\n`);
  return code === "ENOENT" ? notFound : notExecutable;
}

/** Returns the exit code of the command. The cluster ends with this process. */
export async function runWithCluster([program = "", ...args]: readonly string[], members: number): Promise<number> {
  const cluster = await new ClusterHost().start({ members, seed: [], hasTls: false, root: undefined });
  const env = {
    ...Object.fromEntries(Object.entries(process.env).filter(([name]) => !isForOtherCluster(name))),
    ETCDCTL_ENDPOINTS: cluster.members.map(({ endpoint }) => endpoint).join(),
  };
  try {
    const child = spawn(program, args, { env, stdio: "inherit" });
    for (const signal of ["SIGTERM", "SIGHUP"] as const) process.on(signal, () => child.kill(signal));
    // A terminal sends these signals to the command too. Keep running, because its cleanup may need the cluster.
    for (const signal of ["SIGINT", "SIGQUIT"] as const) process.on(signal, () => hasTerminal() || child.kill(signal));
    const [code, signal] = (await once(child, "exit")) as [number | null, NodeJS.Signals | null];
    return signal === null ? (code ?? 1) : signalled + constants.signals[signal];
  } catch (error) {
    return refuse(program, error as NodeJS.ErrnoException);
  }
}
