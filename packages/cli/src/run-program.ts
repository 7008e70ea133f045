/** Runs the commands that `watch` starts for events, and `lock` and `elect` while they hold a lock. */
import { spawn } from "node:child_process";
import { hasOtherBytes } from "./byte-text.ts";
import type { Io, ProgramEnd } from "./io.ts";
import { stopProcessTree } from "./process-tree.ts";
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

/** Implements `Io.run`. */
export function runProgram(
  command: readonly string[],
  variables: Io["variables"],
  signal?: AbortSignal,
): Promise<ProgramEnd> {
  const [program = "", ...args] = command;
  // `spawn` throws for an empty name.
  if (program === "") return Promise.resolve({ exitCode: 1, failure: "exec: no command" });
  // Node would replace bytes that are not valid UTF-8, and the program could use another file.
  if (command.some(hasOtherBytes)) {
    return Promise.resolve({ exitCode: 1, failure: "exec: the command must be valid UTF-8" });
  }
  return new Promise((resolve) => {
    const child = spawn(program, args, {
      env: { ...process.env, ...variables },
      stdio: ["ignore", "inherit", "inherit"],
    });
    let stopped = Promise.resolve();
    const stop = (): void => {
      stopped = stopProcessTree(child);
    };
    const finish = (end: ProgramEnd): void => {
      signal?.removeEventListener("abort", stop);
      resolve(stopped.then(() => end));
    };
    child.once("error", (error) => finish({ exitCode: 1, failure: startFailure(program, error) }));
    child.once("exit", (code, name) => finish(toEnd(code, name)));
    signal?.addEventListener("abort", stop, { once: true });
    if (signal?.aborted === true) stop();
  });
}
