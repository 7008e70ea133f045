/** Watches the members and the agent from outside, and samples what they use. */
import { readdirSync, readFileSync } from "node:fs";
import { readdir, stat } from "node:fs/promises";
import { join } from "node:path";
import { usageOf } from "../bench/usage.ts";
import type { Program } from "../support/index.ts";
import { throwOnWarnings } from "../support/node-warnings.ts";
import { type Deployment, memoryLimitMiB } from "./deployment.ts";
import { liveMemoryOf } from "./heap-probe.ts";

const toMiB = (bytes: number): number => Number((bytes / 2 ** 20).toFixed(1));

/** Files and folders may vanish while they are counted. */
async function bytesBelow(folder: string): Promise<number> {
  let bytes = 0;
  for (const name of await readdir(folder).catch(() => [])) {
    const found = await stat(join(folder, name)).catch(() => undefined);
    bytes += found?.isDirectory() === true ? await bytesBelow(join(folder, name)) : (found?.size ?? 0);
  }
  return bytes;
}

export class Monitor {
  /** The highest resident memory of each program, over all its starts. */
  readonly peaksMiB: Record<string, number> = {};
  readonly #deployment: Deployment;
  readonly #running: Set<Program>;

  constructor(deployment: Deployment) {
    this.#deployment = deployment;
    this.#running = new Set(deployment.members.map((member) => member.process));
  }

  get programs(): ReadonlySet<Program> {
    return this.#running;
  }

  watch(program: Program): void {
    this.#running.add(program);
  }

  /** Call it before a planned end. */
  release(program: Program): void {
    this.check();
    this.#running.delete(program);
  }

  /** @throws Error if a program has ended, has exceeded its memory, or has logged an alarm or a warning of Node. */
  check(): void {
    throwOnWarnings();
    for (const { name, pid, exit, output } of this.#running) {
      if (exit?.signal === "SIGKILL") throw new Error(`${name} was killed, probably for its memory`);
      if (exit !== undefined) throw new Error(`${name} has ended with ${exit.signal ?? exit.code}`);
      const peakMiB = Math.max(this.peaksMiB[name] ?? 0, Math.ceil(usageOf([pid]).peakMegabytes));
      this.peaksMiB[name] = peakMiB;
      if (peakMiB > memoryLimitMiB) throw new Error(`${name} has used ${peakMiB} MiB of ${memoryLimitMiB}`);
      // A lasting alarm fails the writes. But NOSPACE can begin and end within one fault.
      if (output.includes("ended the alarm")) throw new Error(`${name} has logged the alarm NOSPACE`);
    }
  }

  /** Sizes are in MiB. Only the veteran and the agent are made to collect their garbage. */
  async sample(agent: Program): Promise<Record<string, number>> {
    const { members, veteran, target } = this.#deployment;
    const values: Record<string, number> = {};
    for (const { name, pid } of this.#running) {
      const residentKiB = /^VmRSS:\s+(\d+)/m.exec(readFileSync(`/proc/${pid}/status`, "utf8"))?.[1];
      values[`${name} memory`] = toMiB(Number(residentKiB) * 1024);
      values[`${name} descriptors`] = readdirSync(`/proc/${pid}/fd`).length;
    }
    for (const program of [veteran.process, agent]) {
      const { heapBytes, bufferBytes } = await liveMemoryOf(program);
      values[`${program.name} heap`] = toMiB(heapBytes);
      values[`${program.name} buffers`] = toMiB(bufferBytes);
    }
    for (const { name, dataDir } of members) values[`${name} disk`] = toMiB(await bytesBelow(dataDir));
    return { ...values, "backup size": toMiB(await bytesBelow(target)) };
  }
}
