/** Shared code of the commands that search old revisions. */
import type { Client } from "@quorate/client";
import { type ScanCost, scanCostOf } from "@quorate/keys";
import type { Context } from "../ctl/context.ts";

/** Like `scanCostOf`, with the time that this command waits for an event. A given `--command-timeout` always applies. */
export async function scanCostFor(c: Context, client: Client, key: Uint8Array | undefined): Promise<ScanCost> {
  const { warning, silenceMs } = await scanCostOf(client, key);
  return { warning, silenceMs: Math.max(c.timeoutMs, c.options.given("command-timeout") ? 0 : silenceMs) };
}

export function noteScan({ io }: Context, { warning }: ScanCost): void {
  if (warning !== undefined) io.err(`Note: this search needs a scan. ${warning}\n`);
}
