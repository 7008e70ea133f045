import { X509Certificate } from "node:crypto";
import { expect, test } from "vitest";
import { createGeneration } from "../cluster-key/certificates.ts";
import { clientCredentials } from "../cluster-key/credentials.ts";
import { expiresSoon, validityOf } from "./validity.ts";

test.each([
  [1, 1, false],
  [24, 24, false],
  [24, 4.8, false],
  [24, 4.7, true],
  [24, -1, true],
  [90 * 24, 30 * 24, false],
  [90 * 24, 17 * 24, true],
  [3650 * 24, 30 * 24, false],
  [3650 * 24, 30 * 24 - 1, true],
])("a certificate of %d hours with %d hours left expires soon: %s", (lifetime, left, isSoon) => {
  expect(expiresSoon({ endMs: left * 3_600_000, lifetimeMs: lifetime * 3_600_000 }, 0)).toBe(isSoon);
});

test.each([
  [1, 4.8],
  [3650, 720],
])(
  "backdated credentials of a cluster key for %d days expire soon in their last %d hours",
  async (validDays, hours) => {
    const { cert } = await clientCredentials([await createGeneration(1)], "app", { validDays });
    const validity = validityOf(new X509Certificate(cert));
    const warnedMs = validity.endMs - hours * 3_600_000;
    expect([Date.now(), warnedMs - 5000, warnedMs + 5000].map((ms) => expiresSoon(validity, ms))).toEqual([
      false,
      false,
      true,
    ]);
  },
);
