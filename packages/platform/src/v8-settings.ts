/**
 * Settings of V8 for a process that only runs a member or a backup agent. V8 reads these each time it needs them. Most
 * others cannot change once it runs, and some then crash it.
 */
import { setFlagsFromString } from "node:v8";

const roomyBytes = 1024 ** 3;

/** @param given the options of Node. They take precedence. */
export function v8Settings(memoryLimitBytes: number, nodeVersion: string, given: readonly string[]): string[] {
  const settings: string[] = [];
  // Node 20 has no compiler between the baseline and the optimizing one, and starts the latter too late for light loads.
  if (nodeVersion.startsWith("v20.")) settings.push("--interrupt-budget=12000");
  // V8 frees young buffers when they reach a multiple of this size. With the default of Node 24, a full collection
  // always comes first. The size of the young generation itself is fixed by now.
  if (nodeVersion.startsWith("v24.")) settings.push("--scavenger-max-new-space-capacity-mb=4");
  // Buffers count against the limit of the small heap. By default, they would cause a full collection every 20 MB.
  if (memoryLimitBytes >= roomyBytes) settings.push("--heap-growing-percent=200");
  const nameOf = (option: string): string | undefined => option.replaceAll("_", "-").split("=")[0];
  return settings.filter((setting) => !given.some((option) => nameOf(option) === nameOf(setting)));
}

/** Defined during `delayV8Settings`. */
let delayed: string[] | undefined;

export function tuneV8(memoryLimitBytes: number): void {
  const settings = v8Settings(memoryLimitBytes, process.version, process.execArgv);
  if (delayed !== undefined) delayed = settings;
  else for (const setting of settings) setFlagsFromString(setting);
}

/** Lets `tuneV8` take effect only after `ms`, and calls `before` just before that. It does not keep the process alive. */
export function delayV8Settings(ms: number, before: () => void): void {
  delayed = [];
  setTimeout(() => {
    before();
    for (const setting of delayed ?? []) setFlagsFromString(setting);
    delayed = undefined;
  }, ms).unref();
}

/** Keeps the young generation at its present size. On a large machine, Node 24 lets it grow to over 100 MB. */
export function limitYoungGeneration(): void {
  setFlagsFromString("--semi-space-growth-factor=1");
}
