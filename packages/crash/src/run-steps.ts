import type { LogCommand } from "./log-commands.ts";
import type { MemberHarness } from "./member-harness.ts";

export const put = (key: string, value = "v"): LogCommand => ({ kind: "put", key, value });

/** Returns text of this length that contains no zero bytes. */
export const fillerText = (length: number, seed = 0): string =>
  Array.from({ length }, (_, i) => String.fromCharCode(97 + ((i * 7 + seed) % 26))).join("");

export async function start(harness: MemberHarness): Promise<void> {
  await harness.boot();
  await harness.elect(2);
  await harness.replicate({ kind: "clusterVersion", text: "3.6.0" }, put("old", "1"), put("gone", "2"));
}

/** Starts a member, replicates some entries, and stops it. The recorded run then starts with durable data. */
export async function prepared(harness: MemberHarness, ...commands: LogCommand[]): Promise<void> {
  await start(harness);
  if (commands.length > 0) await harness.replicate(...commands);
  await harness.stop();
}
