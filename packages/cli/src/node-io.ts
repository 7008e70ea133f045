import { errorText } from "@quorate/base";
import { createReadStream } from "node:fs";
import { setTimeout } from "node:timers/promises";
import { NodeDisk, readBytes } from "@quorate/platform";
import type { Connect } from "@quorate/client";
import { endProcess } from "./exit.ts";
import { bytesToText } from "./byte-text.ts";
import { fileOutput } from "./file-output.ts";
import { CommandError, Exit, type Io } from "./io.ts";
import { processStreams } from "./process-streams.ts";
import { runProgram } from "./run-program.ts";
import { systemWords } from "./system-words.ts";

/** Formats the error of a file operation like Go. */
export function systemText(operation: string, path: string, error: unknown): string {
  const code = (error as NodeJS.ErrnoException).code ?? "";
  return `${operation} ${path}: ${systemWords[code] ?? errorText(error)}`;
}

/** Reads a file. The error has the operating system's text. */
export function readFileOrThrow(path: string): Uint8Array {
  try {
    return readBytes(path);
  } catch (error) {
    throw new Error(systemText("open", path, error), { cause: error });
  }
}

async function collect(chunks: AsyncIterable<Buffer>, bytesMax: number): Promise<Uint8Array> {
  const parts: Buffer[] = [];
  let bytes = 0;
  for await (const chunk of chunks) {
    parts.push(chunk);
    bytes += chunk.length;
    if (bytes > bytesMax) break;
  }
  return Buffer.concat(parts);
}

/** Node creates the stream at its first use, which takes time. */
let usedStdin: typeof process.stdin | undefined;
const stdin = (): typeof process.stdin => (usedStdin = process.stdin);

/** Reads standard input, line by line or to its end. */
class Input {
  #buffered: Buffer = Buffer.alloc(0);
  #chunks: AsyncIterator<Buffer> | undefined;

  async #more(): Promise<boolean> {
    this.#chunks ??= stdin()[Symbol.asyncIterator]() as AsyncIterator<Buffer>;
    const next = await this.#chunks.next();
    if (next.done === true) return false;
    this.#buffered = Buffer.concat([this.#buffered, next.value]);
    return true;
  }

  async *rest(): AsyncGenerator<Buffer, void> {
    do {
      const chunk = this.#buffered;
      this.#buffered = Buffer.alloc(0);
      yield chunk;
    } while (await this.#more());
  }

  readAll(): Promise<Uint8Array> {
    return collect(this.rest(), Infinity);
  }

  async readLine(): Promise<string | undefined> {
    for (;;) {
      const end = this.#buffered.indexOf(0x0a);
      if (end >= 0) {
        const line = bytesToText(this.#buffered.subarray(0, end));
        this.#buffered = this.#buffered.subarray(end + 1);
        return line;
      }
      if (!(await this.#more())) return undefined;
    }
  }
}

/** Reads a line from the terminal without showing it. */
async function askHidden(prompt: string): Promise<string> {
  const { createInterface } = await import("node:readline");
  // Without an output, there is no echo.
  const lines = createInterface({ input: stdin(), terminal: true, historySize: 0 });
  process.stderr.write(prompt);
  const answer = await new Promise<string | undefined>((resolve) => {
    lines
      .once("line", resolve)
      .once("close", () => resolve(""))
      .once("SIGINT", () => resolve(undefined));
  });
  lines.close();
  process.stderr.write("\n");
  if (answer === undefined) throw new CommandError(Exit.interrupted, "");
  return answer;
}

const interrupts = ["SIGINT", "SIGTERM"] as const;
/** The exit status of a program that SIGPIPE ended, as shells report it. */
const brokenPipe = 141;

/**
 * Returns the `Io` of this process, which exits without a message if the reader of its output is gone, as in `
 *
 * head -1`.
 */
export function nodeIo(connect: Connect): Io {
  process.stdout.on("error", (error: NodeJS.ErrnoException) => process.exit(error.code === "EPIPE" ? brokenPipe : 1));
  return guestIo(connect);
}

/** Like `nodeIo`, but the caller handles a closed output pipe. */
export function guestIo(connect: Connect): Io {
  const toFile = fileOutput((reason) => {
    process.stderr.write(`Error: ${reason}\n`);
    process.exit(1);
  });
  const input = new Input();
  return {
    out: toFile ?? ((text) => void process.stdout.write(text)),
    err: (text) => void process.stderr.write(text),
    readAll: () => input.readAll(),
    readLine: () => input.readLine(),
    readSecret: async (prompt) => {
      if (stdin().isTTY) return await askHidden(prompt);
      return ((await input.readLine()) ?? bytesToText(await input.readAll())).replace(/\r$/, "");
    },
    variables: process.env,
    readFile: readFileOrThrow,
    readBounded: (path, bytesMax) =>
      collect(path === "-" ? input.rest() : createReadStream(path), bytesMax).catch((error: unknown) => {
        throw new Error(systemText("open", path, error), { cause: error });
      }),
    connect,
    openDisk: async () => new NodeDisk(),
    isTerminal: process.stderr.isTTY,
    isOutputTerminal: process.stdout.isTTY,
    terminalSize: processStreams.terminalSize,
    nowMs: () => performance.now(),
    drained: () => new Promise((resolve) => void process.stdout.write("", () => resolve())),
    sleep: (ms, signal) => setTimeout(ms, undefined, signal === undefined ? {} : { signal }).catch(() => undefined),
    run: runProgram,
    onInterrupt(listener) {
      for (const name of interrupts) process.on(name, listener);
      return () => interrupts.forEach((name) => process.off(name, listener));
    },
  };
}

/** Ends the process after all output was written. */
export function exitWhenFlushed(code: number): void {
  usedStdin?.destroy();
  endProcess(code);
}
