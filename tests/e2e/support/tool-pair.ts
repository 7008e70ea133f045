/** Runs quoratectl and the real etcdctl with the same arguments, server and input. */
import { type ChildProcessWithoutNullStreams, spawn } from "node:child_process";
import { once } from "node:events";
import { cleanEnvironment, ownBinary, realBinary, type Scope, waitFor } from "../../support/index.ts";

/** The output of a tool and its exit code. */
export interface ToolOutput {
  readonly stdout: string;
  readonly stderr: string;
  /** Undefined if the test stopped the tool. */
  readonly code: number | null | undefined;
}

/** This encoding keeps the differences between bytes that are not valid UTF-8. */
const latin1 = "latin1";

/** A running tool with an open input. */
export class CtlProcess {
  readonly #child: ChildProcessWithoutNullStreams;
  readonly #closed: Promise<unknown>;
  stdout = "";
  #stderr = "";

  constructor(scope: Scope, path: string, args: readonly string[], env: Readonly<Record<string, string>>) {
    this.#child = spawn(path, args, { env: cleanEnvironment(env) });
    this.#closed = once(this.#child, "close");
    this.#child.stdout.setEncoding(latin1).on("data", (text: string) => {
      this.stdout += text;
    });
    this.#child.stderr.setEncoding(latin1).on("data", (text: string) => {
      this.#stderr += text;
    });
    this.#child.stdin.on("error", () => {}); // The tool may end before it has read its input.
    scope.defer(() => void this.#child.kill("SIGKILL"));
  }

  /** The errors, without the log lines of the client library, which contain memory addresses. */
  get stderr(): string {
    return this.#stderr.replace(/^\{"level".*\n/gm, "");
  }

  get exitCode(): number | null {
    return this.#child.exitCode;
  }

  type(line: string): void {
    this.#child.stdin.write(`${line}\n`);
  }

  /** Closes the output, as if the program after the pipe had ended. */
  closeOutput(): void {
    this.#child.stdout.destroy();
  }

  endInput(): void {
    this.#child.stdin.end();
  }

  async stop(signal: NodeJS.Signals): Promise<void> {
    this.#child.kill(signal);
    await this.#closed;
  }

  signal(signal: NodeJS.Signals): void {
    this.#child.kill(signal);
  }

  /** Waits until stdout matches. */
  async wrote(pattern: RegExp): Promise<RegExpExecArray> {
    return waitFor(`${String(pattern)} in the output`, () => pattern.exec(this.stdout), { intervalMs: 10 }).catch(
      (error: unknown) => {
        throw new Error(`${String(error)}\n${this.stdout}${this.stderr}`);
      },
    );
  }

  async closed(): Promise<void> {
    await this.#closed;
  }
}

/** Starts `quoratectl` or a real etcdctl such as `etcdctl-3.6`. */
export function startCtl(
  scope: Scope,
  tool: string,
  args: readonly string[],
  endpoints: readonly string[],
  env: Readonly<Record<string, string>> = {},
): CtlProcess {
  const path = tool === "quoratectl" ? ownBinary(tool) : realBinary(tool);
  if (path === undefined)
    throw new Error(`${tool} is missing; call realBinary first, and skip the test if it returns undefined`);
  // Only version 3.4 needs this variable. Later versions log a warning about it.
  const api = tool === "etcdctl-3.4" ? { ETCDCTL_API: "3" } : {};
  return new CtlProcess(scope, path, args, { ...api, ETCDCTL_ENDPOINTS: endpoints.join(","), ...env });
}

/** One invocation of both tools. */
export class ToolPair {
  readonly ours: CtlProcess;
  readonly theirs: CtlProcess;

  constructor(
    scope: Scope,
    args: readonly string[],
    { endpoints, env }: { endpoints: readonly string[]; env?: Readonly<Record<string, string>> },
  ) {
    this.theirs = startCtl(scope, "etcdctl-3.6", args, endpoints, env);
    this.ours = startCtl(scope, "quoratectl", args, endpoints, env);
  }

  get both(): readonly CtlProcess[] {
    return [this.ours, this.theirs];
  }

  /** Waits until both tools have written `text` to stdout. */
  async wrote(text: string): Promise<void> {
    await waitFor(
      `both to write ${JSON.stringify(text)}`,
      () => this.both.every(({ stdout }) => stdout.includes(text)),
      { intervalMs: 10 },
    ).catch((error: unknown) => {
      throw new Error(`${String(error)}\n${JSON.stringify(this.both.map(({ stdout, stderr }) => [stdout, stderr]))}`);
    });
  }

  type(line: string): void {
    for (const one of this.both) one.type(line);
  }

  /** Closes the input and waits until both tools have ended. */
  async end(): Promise<{ ours: ToolOutput; theirs: ToolOutput }> {
    for (const one of this.both) one.endInput();
    await Promise.all(this.both.map((one) => one.closed()));
    return { ours: outputOf(this.ours, true), theirs: outputOf(this.theirs, true) };
  }

  /** Stops both tools. */
  async stop(): Promise<{ ours: ToolOutput; theirs: ToolOutput }> {
    await Promise.all(this.both.map((one) => one.stop("SIGKILL")));
    return { ours: outputOf(this.ours, false), theirs: outputOf(this.theirs, false) };
  }
}

function outputOf({ stdout, stderr, exitCode }: CtlProcess, withCode: boolean): ToolOutput {
  // Only quoratectl explains a compacted watch.
  const common = stderr.replace(/^A compaction has removed the events before .*\n/gm, "");
  return { stdout, stderr: common, code: withCode ? exitCode : undefined };
}
