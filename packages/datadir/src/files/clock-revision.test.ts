import { expect, test } from "vitest";
import { clockRevision, isRecentRevision } from "./clock-revision.ts";

const firstMs = Date.UTC(2025, 0);
const nowMs = Date.UTC(2030, 0);
const now = 7_888_320_000_000;

test.each([
  [4, firstMs - 1, undefined],
  [4, firstMs + 1, 50],
  [4, nowMs + 0.9, now],
  [now - 1, nowMs, now],
  [now, nowMs, undefined],
  [4, Date.UTC(2088, 0), 99_403_200_000_000],
  [4, Date.UTC(2089, 0), undefined],
  [1e14 - 1, nowMs, undefined],
  [1e14, nowMs, nowMs * 1000],
  [1e14, firstMs - 1, undefined],
  [nowMs * 1000, nowMs, undefined],
  [1e14, 9e12, 9e15],
  [1e14, 9e12 + 1, undefined],
])("data at revision %d that goes on at %d ms gets the revision %s from the clock", (latest, wallMs, revision) => {
  expect(clockRevision(latest, wallMs)).toBe(revision);
  if (revision !== undefined) expect(isRecentRevision(revision, wallMs)).toBe(true);
});
