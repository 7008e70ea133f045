import { totalmem } from "node:os";
import { type Logger, memoryBytesMin } from "@quorate/base";
import { type CgroupLimits, cgroupLimits } from "./cgroups.ts";

const resizeCheckMs = 10_000;

/**
 * Returns the limit of the container. Without one, the process shares its machine, and takes half of it. The limit of a
 * group above it can only lower the result.
 */
export function defaultMemoryBytes(
  machineBytes: number = totalmem(),
  { ownBytes, lowestBytes }: CgroupLimits = cgroupLimits(),
): number {
  const bytes = ownBytes < machineBytes ? ownBytes : Math.floor(machineBytes / 2);
  return Math.max(memoryBytesMin, Math.min(lowestBytes, bytes));
}

/** Logs a warning if the limit of a container, a cgroup or a unit is below the least memory for which a process sizes itself. */
export function warnOfLowMemory(logger: Logger, limitBytes: number): void {
  if (limitBytes >= memoryBytesMin) return;
  const message = `the memory limit is below the minimum of ${memoryBytesMin / 2 ** 20} MiB, so the kernel may stall or kill this process`;
  logger.log("warn", message, {
    advice: "raise the limit of the container, or MemoryMax= and MemoryHigh= of the unit",
    "cgroup-limit-bytes": limitBytes,
  });
}

/**
 * Logs if the cgroup's limit is too low, and then each change of it until the process exits, as after a resize of a pod
 * in place. A process sizes its caches and queues only at its start.
 */
export function warnOfResizes(logger: Logger, usedBytes: number, read: () => CgroupLimits = cgroupLimits): void {
  const atStart = read().lowestBytes;
  warnOfLowMemory(logger, atStart);
  let last = atStart;
  setInterval(() => {
    const { lowestBytes } = read();
    // A read also gives no limit while the process has no free descriptor.
    if (lowestBytes === last || lowestBytes === Number.POSITIVE_INFINITY) return;
    last = lowestBytes;
    if (lowestBytes === atStart) return;
    const message =
      "the memory limit of the container or cgroup has changed, and a restart is needed to use it; if --memory-limit is set, adjust it first";
    logger.log("warn", message, { "cgroup-limit-bytes": lowestBytes, "memory-limit-bytes": usedBytes });
  }, resizeCheckMs).unref();
}

/**
 * Returns the bytes of a size such as `1.5GiB`, or undefined. As in Kubernetes, `M` and `MB` are powers of ten, and `Mi`
 * and `MiB` of two.
 */
export function parseByteSize(text: string): number | undefined {
  const [, number, unit = "", binary] = /^(\d+(?:\.\d+)?) ?(?:([kmgt])(i)?)?b?$/i.exec(text) ?? [];
  if (number === undefined) return undefined;
  return Math.floor(Number(number) * (binary === undefined ? 1000 : 1024) ** " kmgt".indexOf(unit.toLowerCase()));
}

/**
 * Parses the value of `--memory-limit`.
 *
 * @param text empty for the default.
 * @returns the bytes, or a message that names what is wrong.
 */
export function parseMemoryLimit(text: string): number | string {
  if (text === "") return defaultMemoryBytes();
  const given = `--memory-limit ${JSON.stringify(text)}`;
  const bytes = parseByteSize(text);
  if (bytes === undefined) return `${given} is not a size; write a number and a unit, such as 384MiB or 1.5GiB`;
  if (bytes >= memoryBytesMin) return bytes;
  const advice = /[kmgt]/i.test(text) ? "" : "; a number without a unit counts bytes";
  return `${given} is too small${advice}; give at least ${memoryBytesMin / 2 ** 20}MiB`;
}
