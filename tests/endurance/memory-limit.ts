/** Lets the kernel limit the memory of a program, as in a container. Its page cache counts too. */
import { spawnSync } from "node:child_process";
import { randomUUID } from "node:crypto";
import { mkdirSync, readFileSync, rmdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { Scope } from "../support/index.ts";

/** Version 1 allows a group below the own one, so that the limits of this process stay in force. */
function cgroupVersion1(scope: Scope, bytes: number): string[] | undefined {
  const own = /^\d+:memory:(.*)$/m.exec(readFileSync("/proc/self/cgroup", "utf8"))?.[1];
  if (own === undefined) return undefined;
  const group = join("/sys/fs/cgroup/memory", own, `quorate-${randomUUID()}`);
  try {
    mkdirSync(group);
  } catch {
    return undefined; // It needs root, and most containers forbid it.
  }
  scope.defer(() => rmdirSync(group));
  writeFileSync(join(group, "memory.limit_in_bytes"), String(bytes));
  writeFileSync(join(group, "memory.swappiness"), "0");
  return ["sh", "-ec", 'echo $$ > "$0/cgroup.procs"; exec "$@"', group];
}

function systemdScope(bytes: number): string[] {
  const manager = process.getuid?.() === 0 ? "--system" : "--user";
  return ["systemd-run", manager, "--scope", "--quiet", "--collect", `-pMemoryMax=${bytes}`, "-pMemorySwapMax=0"];
}

/** Returns the words to put before a command. Undefined if this machine cannot enforce a limit. */
export function memoryLimiter(scope: Scope, bytes: number): string[] | undefined {
  const words = cgroupVersion1(scope, bytes) ?? systemdScope(bytes);
  const probe = [...words, process.execPath, "-e", "process.stdout.write(String(process.constrainedMemory()))"];
  const { stdout } = spawnSync("env", probe, { encoding: "utf8", timeout: 30_000 });
  return Number(stdout) === bytes ? words : undefined;
}
