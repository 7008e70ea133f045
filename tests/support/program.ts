import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { spawnable } from "./binaries.ts";
import { noteWarningsOfStream } from "./node-warnings.ts";
import { waitFor } from "./wait.ts";

/** How a program ended: with an exit code, or by a signal. */
export interface Exit {
  readonly code: number | null;
  readonly signal: NodeJS.Signals | null;
}

/** What to start. */
export interface ProgramOptions {
  /** The name for messages. */
  readonly name: string;
  readonly command: string;
  readonly args: readonly string[];
  readonly cwd?: string;
  /** Starts a session with `setsid`. With autogroups, Linux then schedules the program as it does a container. */
  readonly ownSession?: boolean;
  /** Environment variables, in addition to {@link cleanEnvironment}. */
  readonly env?: Readonly<Record<string, string>>;
}

const running = new Set<ChildProcess>();
process.on("exit", () => {
  for (const child of running) child.kill("SIGKILL"); // No child process survives the tests.
});

/**
 * Returns the environment of this process without variables that would change the programs under test. Extra
 * CAs are also left out, because they add 0.1 s to each start of Node.
 */
export function cleanEnvironment(extra: Readonly<Record<string, string>> = {}): NodeJS.ProcessEnv {
  const kept = Object.entries(process.env).filter(
    ([name]) => !/^((ETCD|ETCDCTL|ETCDUTL|QUORATE|QUORATECTL)_|VITEST|NODE_EXTRA_CA_CERTS$)/.test(name),
  );
  return { ...Object.fromEntries(kept), ...extra };
}

/** The memory that the manual advises. The default of a large machine hides faults. Undefined in benchmarks. */
export const testMemoryLimit: string | undefined = process.env["VITEST"] === undefined ? undefined : "512MiB";

/** Returns the variable with that limit, if the line starts Quorate and names no limit. */
function memoryLimitOf(line: readonly string[]): Record<string, string> {
  const isOwn = line.some((word) => /(^|[/\s])quorate(\.mjs)?($|\s)/.test(word));
  const isGiven = line.some((word) => word.includes("-memory-limit"));
  return isOwn && !isGiven && testMemoryLimit !== undefined ? { QUORATE_MEMORY_LIMIT: testMemoryLimit } : {};
}

/** Returns the variables that npm may need to reach its registry. */
export function registryEnvironment(): Record<string, string> {
  const authorities = process.env["TEST_EXTRA_CA_CERTS"] ?? process.env["NODE_EXTRA_CA_CERTS"];
  return authorities === undefined ? {} : { NODE_EXTRA_CA_CERTS: authorities };
}

/** Above this number of characters, the older half of the output is dropped. */
const outputCharactersMax = 8_000_000;

/** A program that runs next to the test. Keeps its output. */
export class Program {
  readonly name: string;
  readonly #child: ChildProcess;
  readonly #exited: Promise<Exit>;
  #exit: Exit | undefined;
  #output = "";

  constructor({ name, command, args, cwd, env, ownSession = false }: ProgramOptions) {
    this.name = name;
    this.#child = spawn(...spawnable(command, args), {
      cwd,
      detached: ownSession,
      env: cleanEnvironment({ ...memoryLimitOf([command, ...args]), ...env }),
      stdio: ["ignore", "pipe", "pipe"],
    });
    running.add(this.#child);
    for (const stream of [this.#child.stdout, this.#child.stderr]) {
      if (stream === null) continue;
      noteWarningsOfStream(name, stream);
      stream.setEncoding("utf8").on("data", (text: string) => {
        this.#output += text;
        if (this.#output.length > outputCharactersMax) this.#output = this.#output.slice(-outputCharactersMax / 2);
      });
    }
    this.#exited = new Promise((resolve) => {
      this.#child.once("error", (error) => {
        this.#output += `${command}: ${error.message}\n`;
        this.#end({ code: 127, signal: null }, resolve);
      });
      this.#child.once("close", (code, signal) => this.#end({ code, signal }, resolve));
    });
  }

  #end(exit: Exit, resolve: (exit: Exit) => void): void {
    running.delete(this.#child);
    this.#exit ??= exit;
    resolve(this.#exit);
  }

  /** The process ID. 0 if the program could not be started. */
  get pid(): number {
    return this.#child.pid ?? 0;
  }

  /** stdout and stderr together. */
  get output(): string {
    return this.#output;
  }

  /** How the program ended. Undefined while it runs. */
  get exit(): Exit | undefined {
    return this.#exit;
  }

  /** Returns the lines of {@link output} that are JSON objects. etcd and Quorate log in this format. */
  logLines(): Record<string, unknown>[] {
    return this.#output
      .split("\n")
      .filter((line) => line.startsWith("{") && line.endsWith("}"))
      .map((line) => JSON.parse(line) as Record<string, unknown>);
  }

  /** Waits until the output matches. Fails at once if the program ends before. */
  async waitForOutput(pattern: RegExp, timeoutMs = 20_000): Promise<RegExpExecArray> {
    const match = await waitFor(
      `${this.name} to write ${String(pattern)}`,
      () => pattern.exec(this.#output) ?? (this.#exit === undefined ? undefined : ("ended" as const)),
      { timeoutMs },
    );
    if (match === "ended") throw new Error(`${this.name} ended before it wrote ${String(pattern)}\n${this.tail()}`);
    return match;
  }

  /** Waits until the program ends. */
  async waitForExit(timeoutMs = 20_000): Promise<Exit> {
    const controller = new AbortController();
    const timer = setTimeout(() => controller.abort(), timeoutMs);
    try {
      return await Promise.race([
        this.#exited,
        once(controller.signal, "abort").then(() => this.#failStillRunning(timeoutMs)),
      ]);
    } finally {
      clearTimeout(timer);
    }
  }

  #failStillRunning(timeoutMs: number): never {
    throw new Error(`${this.name} still runs after ${timeoutMs} ms\n${this.tail()}`);
  }

  /** Sends a signal and does not wait. */
  signal(signal: NodeJS.Signals): void {
    if (this.#exit === undefined) this.#child.kill(signal);
  }

  /** Sends SIGKILL, and waits until the program has ended. */
  async kill(): Promise<void> {
    this.signal("SIGKILL");
    await this.waitForExit();
  }

  /** Sends SIGTERM, and waits until the program has ended. After `timeoutMs` sends SIGKILL and throws an error. */
  async stop(timeoutMs = 15_000): Promise<Exit> {
    this.signal("SIGTERM");
    try {
      return await this.waitForExit(timeoutMs);
    } catch (error) {
      await this.kill();
      throw error;
    }
  }

  /** Returns the last lines of the output, for error messages. */
  tail(lines = 30): string {
    return this.#output.trimEnd().split("\n").slice(-lines).join("\n");
  }
}

/** The result of a program. */
export interface Outcome {
  readonly code: number | null;
  readonly stdout: string;
  readonly stderr: string;
}

/** Runs a program until it ends. An exit code other than 0 is no error, but a timeout is. */
export async function runProgram(
  command: string,
  args: readonly string[],
  options: {
    readonly env?: Readonly<Record<string, string>>;
    readonly input?: string;
    readonly cwd?: string;
    readonly timeoutMs?: number;
  } = {},
): Promise<Outcome> {
  const { env, input, cwd, timeoutMs = 30_000 } = options;
  const child = spawn(...spawnable(command, args), {
    cwd,
    env: cleanEnvironment(env),
    stdio: ["pipe", "pipe", "pipe"],
  });
  running.add(child);
  // The warnings of npm and of the tools that it runs say nothing about Quorate.
  if (command !== "npm") for (const stream of [child.stdout, child.stderr]) noteWarningsOfStream(command, stream);
  let stdout = "";
  let stderr = "";
  let late = false;
  child.stdout.setEncoding("utf8").on("data", (text: string) => {
    stdout += text;
  });
  child.stderr.setEncoding("utf8").on("data", (text: string) => {
    stderr += text;
  });
  child.stdin.on("error", () => {}); // The program may end before it has read its input.
  child.stdin.end(input ?? "");
  const timer = setTimeout(() => {
    late = true;
    child.kill("SIGKILL");
    // The child of a shell would keep them open.
    for (const output of [child.stdout, child.stderr]) output.destroy();
  }, timeoutMs);
  try {
    const [code] = (await once(child, "close")) as [number | null];
    if (late) throw new Error(`${command} ${args.join(" ")} still ran after ${timeoutMs} ms\n${stdout}${stderr}`);
    return { code, stdout, stderr };
  } finally {
    clearTimeout(timer);
    running.delete(child);
  }
}
