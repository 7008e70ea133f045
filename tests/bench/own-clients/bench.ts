/** What the workloads for leases get. Their clients run in this process. */
import type { Client } from "@quorate/client";
import type { ServerMember } from "../../support/index.ts";
import { usageOf } from "../usage.ts";
import type { Target } from "./table.ts";

export interface Bench {
  readonly members: readonly ServerMember[];
  /** The first member. It is the leader. */
  readonly member: ServerMember;
  /** A client of the first member, with its own connection. */
  readonly client: Client;
  /** Whether to run the short form. */
  readonly quick: boolean;
  /** Ignores earlier turns in the measurement of the longest turn. */
  forgetTurns(): Promise<void>;
  /** Runs `work` without measuring turns, because this needs CPU time. */
  withoutProbe(work: () => Promise<void>): Promise<void>;
  /** @param target the target for the ratio. Undefined means no target. */
  record(what: string, value: number, target?: Target): void;
}

export interface Workload {
  readonly members: 1 | 3;
  run(bench: Bench): Promise<void>;
}

/** Formats a number with separators, for the names of results. */
export const grouped = (count: number): string => count.toLocaleString("en");

/** Returns the CPU time of the members during `work`, in microseconds. */
export async function cpuMicrosOf(bench: Bench, work: () => Promise<void>): Promise<number> {
  const used = (): number => usageOf(bench.members.map(({ process }) => process.pid)).cpuMicros;
  let micros = 0;
  await bench.withoutProbe(async () => {
    const before = used();
    await work();
    micros = used() - before;
  });
  return micros;
}
