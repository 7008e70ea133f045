/**
 * Settings of V8 for a process that only runs a member. V8 reads these each time it needs them. Most others cannot
 * change once it runs, and some then crash it.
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

export function tuneV8(memoryLimitBytes: number): void {
  for (const setting of v8Settings(memoryLimitBytes, process.version, process.execArgv)) setFlagsFromString(setting);
}
