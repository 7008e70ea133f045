import { readFileSync } from "node:fs";
import { shutdownLimits } from "@quorate/member";
import { expect, test } from "vitest";

test.each(["compose.yaml", "kubernetes.yaml", "quorate.service", "chart/templates/_member.tpl"])(
  "deploy/%s leaves time for the longest graceful shutdown",
  (file) => {
    const text = readFileSync(new URL(`../../../../deploy/${file}`, import.meta.url), "utf8");
    const [, seconds] = /(?:stop_grace_period: |terminationGracePeriodSeconds: |TimeoutStopSec=)(\d+)/.exec(text);
    const { graceMs, votePeriodsMax, transferMs, closeMs } = shutdownLimits;
    expect(seconds * 1000).toBeGreaterThan((1 + votePeriodsMax) * graceMs + transferMs + closeMs);
  },
);
