/**
 * Sends random streams of calls to etcd and to Quorate, and compares the responses.
 *
 * DIFF_SHRINK_MS says how long to search for a shorter stream after a failure.
 */
import { afterAll, describe, expect, test } from "vitest";
import { realBinary, scaled, Scope, seeds } from "../../support/index.ts";
import { forNewer, forOlder, makeStream } from "./generate.ts";
import { runStream, shrink, report } from "./run-stream.ts";

const scope = new Scope();
afterAll(() => scope.close());

const oracles = ["etcd-3.5", "etcd-3.6", "etcd-3.7"];
const length = scaled(600, 1000);
const shrinkMs = Number(process.env["DIFF_SHRINK_MS"] ?? 40_000);

/** Changes requests, so that they avoid differences between the versions of etcd. */
const suited: Readonly<Record<string, typeof forOlder>> = { "etcd-3.5": forOlder, "etcd-3.7": forNewer };

describe.each(oracles)("random calls to %s and Quorate", (oracle) => {
  test.skipIf(realBinary(oracle) === undefined).each(seeds(1, 20))(
    "random calls get the same responses as from etcd, with seed %i",
    async (seed) => {
      const made = makeStream(seed, length);
      const stream = made.map(suited[oracle] ?? ((request) => request));
      const failure = await runStream(scope, { oracle }, stream);
      if (failure === undefined) return;
      const least = await shrink(scope, { oracle }, stream, failure, shrinkMs);
      expect.unreachable(report(seed, least.stream, least.failure));
    },
    120_000 + shrinkMs,
  );
});
