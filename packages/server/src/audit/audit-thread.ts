/** The main module of the thread that writes the audit log. Only this thread waits for the target. */
import { parentPort, workerData } from "node:worker_threads";
import type { LogOutput, Rotation } from "@quorate/platform/log-output";
import { openFollowed } from "@quorate/platform/followed-file";

/** The bundle has this module in a file of its own. */
export const auditThreadFile: string = import.meta.filename;

export interface AuditTarget {
  /** A path, `stdout` or `stderr`. */
  readonly auditLog: string;
  readonly rotation: Rotation | undefined;
}

/** The first reply tells whether the target is open. Then each batch of lines gets one. */
export interface AuditReply {
  readonly dropped: number;
  readonly error?: { readonly code: string | undefined; readonly message: string };
}

const retryMs = 20;
const sleeper = new Int32Array(new SharedArrayBuffer(4));

function errorOf(thrown: unknown): NonNullable<AuditReply["error"]> {
  const { code, message } = thrown as NodeJS.ErrnoException;
  return { code, message };
}

function serve(output: LogOutput): void {
  /** A full disk can cut a line. The next one must not continue it. */
  let isInLine = false;
  const write = (line: string): void => {
    for (let rest: Uint8Array = Buffer.from(isInLine ? `\n${line}` : line); rest.length > 0;) {
      try {
        rest = rest.subarray(output.write(rest));
        isInLine = rest.length > 0;
      } catch (error) {
        if (errorOf(error).code !== "EAGAIN") throw error;
        Atomics.wait(sleeper, 0, 0, retryMs);
      }
    }
  };
  parentPort?.on("message", (lines: readonly string[]) => {
    let reply: AuditReply = { dropped: 0 };
    for (const [at, line] of lines.entries()) {
      try {
        write(line);
      } catch (error) {
        reply = { dropped: lines.length - at, error: errorOf(error) };
        break;
      }
    }
    parentPort?.postMessage(reply);
  });
}

if ((workerData as Partial<AuditTarget> | null)?.auditLog !== undefined) {
  try {
    const { auditLog, rotation } = workerData as AuditTarget;
    // Node waits for its threads when it exits, so this one must not block on a pipe or a terminal.
    serve(openFollowed(auditLog, rotation));
    parentPort?.postMessage({ dropped: 0 } satisfies AuditReply);
  } catch (error) {
    parentPort?.postMessage({ dropped: 0, error: errorOf(error) } satisfies AuditReply);
  }
}
