/** Runs the commands that `watch` starts for events, and `lock` and `elect` while they hold a lock. */
import { type ChildProcess, spawn } from "node:child_process";
import { hasOtherBytes } from "./byte-text.ts";
import type { Io, ProgramEnd, ProgramStops } from "./io.ts";
import { ProcessTree } from "./process-tree.ts";
import { systemWords } from "./system-words.ts";

/** Exit status of Go's `os.Exit(-1)`. etcdctl uses it if a signal ended the program. */
const signalled = 255;

const signalWords: Readonly<Record<string, string>> = {
  SIGHUP: "hangup",
  SIGINT: "interrupt",
  SIGQUIT: "quit",
  SIGABRT: "aborted",
  SIGKILL: "killed",
  SIGPIPE: "broken pipe",
  SIGTERM: "terminated",
};

/** Returns why a program could not be started, with Go's text. */
function startFailure(program: string, error: NodeJS.ErrnoException): string {
  if (error.code === "ENOENT" && !program.includes("/")) {
    return `exec: ${JSON.stringify(program)}: executable file not found in $PATH`;
  }
  return `fork/exec ${program}: ${systemWords[error.code ?? ""] ?? error.message}`;
}

function toEnd(code: number | null, signal: NodeJS.Signals | null): ProgramEnd {
  if (signal !== null) return { exitCode: signalled, failure: `signal: ${signalWords[signal] ?? signal}` };
  return { exitCode: code ?? 1, failure: code === 0 ? undefined : `exit status ${code}` };
}

/** These would end this process, and leave the program running. The caller handles SIGINT and SIGTERM. */
const fatalSignals = ["SIGHUP", "SIGQUIT", "SIGABRT", "SIGALRM", "SIGVTALRM", "SIGXCPU", "SIGIO", "SIGPWR"] as const;

/** Waits for the end of a program, and keeps it from outliving this process. */
async function supervise(
  child: ChildProcess,
  ended: Promise<ProgramEnd>,
  variables: Io["variables"],
  { terminate, kill }: ProgramStops,
): Promise<ProgramEnd> {
  const tree = new ProcessTree(child, variables);
  let stopped: Promise<void> | undefined;
  const stop = (): void => void (stopped ??= tree.stop(kill));
  const killNow = (): void => tree.signal("SIGKILL");
  // A signal with a listener is ignored on purpose, as SIGHUP after `nohup`.
  const signals = fatalSignals.filter((name) => process.listenerCount(name) === 0);
  for (const name of signals) process.on(name, stop);
  process.on("exit", killNow);
  terminate.addEventListener("abort", stop);
  if (terminate.aborted) stop();
  const end = await ended;
  // A shell that dies from a signal, such as that of Ctrl-C, leaves its background jobs running.
  if (child.signalCode !== null) stop();
  await stopped;
  terminate.removeEventListener("abort", stop);
  process.off("exit", killNow);
  for (const name of signals) process.off(name, stop);
  return end;
}

/** Implements `Io.run`. */
export function runProgram(
  command: readonly string[],
  variables: Io["variables"],
  stops?: ProgramStops,
): Promise<ProgramEnd> {
  const [program = "", ...args] = command;
  // `spawn` throws for an empty name.
  if (program === "") return Promise.resolve({ exitCode: 1, failure: "exec: no command" });
  // Node would replace bytes that are not valid UTF-8, and the program could use another file.
  if (command.some(hasOtherBytes)) {
    return Promise.resolve({ exitCode: 1, failure: "exec: the command must be valid UTF-8" });
  }
  const child = spawn(program, args, {
    env: { ...process.env, ...variables },
    stdio: ["ignore", "inherit", "inherit"],
  });
  const ended = new Promise<ProgramEnd>((resolve) => {
    child.once("error", (error) => resolve({ exitCode: 1, failure: startFailure(program, error) }));
    child.once("exit", (code, name) => resolve(toEnd(code, name)));
  });
  return stops === undefined || child.pid === undefined ? ended : supervise(child, ended, variables, stops);
}
