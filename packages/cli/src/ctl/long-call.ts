import { type Client, ClientError, type RequestOptions, Status } from "@quorate/client";
import type { Context } from "./context.ts";

const longMs = 600_000;
const probeAfterMs = 1000;

/**
 * Makes a call for which a member reads its whole database. That can take minutes, so the default of `--command-timeout`
 * applies only to an endpoint that does not answer a status request either.
 */
export function longCall<Result>(
  c: Pick<Context, "options" | "timeoutMs">,
  client: Client,
  call: (options: RequestOptions) => Promise<Result>,
): Promise<Result> {
  if (c.options.given("command-timeout")) return call({});
  const ended = new AbortController();
  const { signal } = ended;
  return new Promise<Result>((resolve, reject) => {
    const probe = client.time.later(probeAfterMs, () => {
      client.status({ timeoutMs: c.timeoutMs - probeAfterMs, signal }).catch((error: unknown) => {
        if (error instanceof ClientError && error.status === Status.deadlineExceeded) reject(error);
      });
    });
    signal.addEventListener("abort", () => probe.cancel());
    call({ timeoutMs: longMs, signal }).then(resolve, reject);
  }).finally(() => ended.abort());
}
