import { totalmem } from "node:os";
import { memoryBytesMin } from "@quorate/base";
import { cgroupLimitBytes } from "./cgroups.ts";

/**
 * Returns the limit of the container. Without one, the process shares its machine, and takes half of it.
 *
 * @param outerBytes the limit of a group that the process may share with others. It can only lower the result.
 */
export function defaultMemoryBytes(
  machineBytes: number = totalmem(),
  containerBytes: number = process.constrainedMemory(),
  outerBytes: number = cgroupLimitBytes(),
): number {
  // Without a container, Node reports nothing, 0 or 2^64.
  const isContained = containerBytes > 0 && containerBytes < machineBytes;
  return Math.max(memoryBytesMin, Math.min(outerBytes, Math.floor(isContained ? containerBytes : machineBytes / 2)));
}

/**
 * Parses the value of `--memory-limit`. As in Kubernetes, `M` and `MB` are powers of ten, and `Mi` and `MiB` of two.
 *
 * @param text empty for the default.
 * @returns the bytes, or a message that names what is wrong.
 */
export function parseMemoryLimit(text: string): number | string {
  if (text === "") return defaultMemoryBytes();
  const given = `--memory-limit ${JSON.stringify(text)}`;
  const [, number, unit = "", binary] = /^(\d+(?:\.\d+)?) ?(?:([kmgt])(i)?)?b?$/i.exec(text) ?? [];
  if (number === undefined) return `${given} is not a size; write a number and a unit, such as 384MiB or 1.5GiB`;
  const bytes = Math.floor(
    Number(number) * (binary === undefined ? 1000 : 1024) ** " kmgt".indexOf(unit.toLowerCase()),
  );
  if (bytes >= memoryBytesMin) return bytes;
  const advice = unit === "" ? "; a number without a unit counts bytes" : "";
  return `${given} is too small${advice}; give at least ${memoryBytesMin / 2 ** 20}MiB`;
}
