import { realBinary } from "./binaries.ts";
import type { Program } from "./program.ts";
import type { Scope } from "./scope.ts";

/** The calls that began in one phase. The failures include silent watches, lost leases and writes that were applied twice. */
export interface SteadyPhase {
  readonly calls: number;
  readonly failures: readonly string[];
}

/** etcd's Go client under a steady load (`tests/interop/peers/steady-client`). */
export class SteadyClient {
  readonly program: Program;
  #phases = 0;

  private constructor(program: Program) {
    this.program = program;
  }

  /** @param version of the client, from `3.4` to `3.7`. */
  static async start(
    scope: Scope,
    version: string,
    endpoints: readonly string[],
    flags: readonly string[] = [],
    env: Readonly<Record<string, string>> = {},
  ): Promise<SteadyClient> {
    const name = `steady-client-${version}`;
    const args = [`-endpoints=${endpoints.join()}`, ...flags];
    const program = scope.spawn({ name, command: realBinary(name) ?? name, args, env });
    await program.waitForOutput(/^ready$/m, 60_000);
    return new SteadyClient(program);
  }

  /** Begins the next phase at once, and resolves when the calls of the last one have ended. */
  async endPhase(): Promise<SteadyPhase> {
    const line = new RegExp(`\\{"phase":${this.#phases++},.*?\\]\\}`);
    process.kill(this.program.pid, "SIGHUP");
    const [json] = await this.program.waitForOutput(line, 40_000);
    return JSON.parse(json) as SteadyPhase;
  }
}
