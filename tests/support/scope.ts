import { mkdtempSync, realpathSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { noteWarningsOfLogs } from "./node-warnings.ts";
import { Program, type ProgramOptions } from "./program.ts";

/**
 * Programs and folders of a test, which are removed at its end.
 *
 * ```ts
 * const scope = new Scope();
 * afterAll(() => scope.close());
 * ```
 *
 * With the environment variable KEEP, folders are kept and their names are printed.
 */
export class Scope {
  readonly #cleanups: (() => Promise<void> | void)[] = [];

  /** Creates a temporary folder. Returns its real path, because macOS reaches it by a link, and Windows by a short name. */
  dir(label = "test"): string {
    const path = mkdtempSync(join(realpathSync.native(tmpdir()), `quorate-${label}-`));
    this.defer(() => {
      noteWarningsOfLogs(path);
      if (process.env["KEEP"] === undefined) rmSync(path, { recursive: true, force: true, maxRetries: 3 });
      else process.stderr.write(`kept ${path}\n`);
    });
    return path;
  }

  /** Starts a program. `close` kills it if it still runs. */
  spawn(options: ProgramOptions): Program {
    const program = new Program(options);
    this.defer(() => program.kill());
    return program;
  }

  /** Calls `cleanup` in `close`, in reverse order. */
  defer(cleanup: () => Promise<void> | void): void {
    this.#cleanups.push(cleanup);
  }

  /** Removes everything. Continues after an error, and throws the first one at the end. Idempotent. */
  async close(): Promise<void> {
    const failures: unknown[] = [];
    for (let cleanup = this.#cleanups.pop(); cleanup !== undefined; cleanup = this.#cleanups.pop()) {
      try {
        await cleanup();
      } catch (error) {
        failures.push(error);
      }
    }
    if (failures.length > 0) throw new Error("could not clean up", { cause: failures[0] });
  }
}
