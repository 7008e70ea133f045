import { missingError, realBinary } from "./binaries.ts";
import { type Outcome, runProgram } from "./program.ts";

/** Options for a call of etcdctl. */
export interface CtlOptions {
  /** `etcdctl-3.4` or another version, or a path. Default: `etcdctl-3.4`. */
  readonly program?: string;
  readonly endpoints: readonly string[];
  /** API version. Default: 3. Version 2 needs `etcdctl-3.4`. */
  readonly api?: 2 | 3;
  readonly env?: Readonly<Record<string, string>>;
  readonly input?: string;
  readonly timeoutMs?: number;
}

/** Runs real etcdctl. An exit code other than 0 is no error. */
export function ctl(args: readonly string[], options: CtlOptions): Promise<Outcome> {
  const { program = "etcdctl-3.4", endpoints, api = 3, env = {}, ...rest } = options;
  const path = program.includes("/") ? program : realBinary(program);
  if (path === undefined) throw missingError(program);
  // Only version 3.4 needs this variable.
  const api34 = program === "etcdctl-3.4" ? { ETCDCTL_API: String(api) } : {};
  return runProgram(path, ["--endpoints", endpoints.join(","), ...args], { ...rest, env: { ...api34, ...env } });
}

/** Like {@link ctl}, but throws an error with the output if the exit code is not 0. Returns stdout. */
export async function ctlOk(args: readonly string[], options: CtlOptions): Promise<string> {
  const { code, stdout, stderr } = await ctl(args, options);
  if (code !== 0) throw new Error(`etcdctl ${args.join(" ")} ended with ${code}\n${stderr}${stdout}`);
  return stdout;
}
