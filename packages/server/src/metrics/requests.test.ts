import { RequestKind } from "@quorate/state";
import { expect, test } from "vitest";
import { MetricsWriter } from "./exposition.ts";
import { ApplyMetrics } from "./applies.ts";
import { RequestMetrics } from "./requests.ts";

function linesOf(metrics: RequestMetrics, start: string): string[] {
  const w = new MetricsWriter();
  metrics.write(w);
  return w
    .text()
    .split("\n")
    .filter((line) => line.startsWith(start));
}

test("requests are counted by client version, even if versions alternate", () => {
  const metrics = new RequestMetrics(new ApplyMetrics(100));
  for (const version of ["3.6", "3.6", undefined, "3.6", "\xc3\xa9", undefined]) metrics.onRequest("unary", version);
  expect(linesOf(metrics, "etcd_server_client_requests_total")).toEqual([
    'etcd_server_client_requests_total{client_api_version="3.6",type="unary"} 3',
    'etcd_server_client_requests_total{client_api_version="unknown",type="unary"} 2',
    'etcd_server_client_requests_total{client_api_version="é",type="unary"} 1',
  ]);
});

test("invented client versions use limited memory, and all their requests are counted", () => {
  const metrics = new RequestMetrics(new ApplyMetrics(100));
  for (let i = 0; i < 1000; i++) metrics.onRequest("unary", `made-up-${i}`);
  metrics.onRequest("unary", "made-up-0");
  const lines = linesOf(metrics, "etcd_server_client_requests_total");
  expect(lines.length).toBeLessThanOrEqual(101);
  expect(lines.reduce((sum, line) => sum + Number(line.split(" ")[1]), 0)).toBe(1001);
  expect(lines).toContain('etcd_server_client_requests_total{client_api_version="made-up-0",type="unary"} 2');
});

test("a client version above 256 characters is counted as unknown", () => {
  const metrics = new RequestMetrics(new ApplyMetrics(100));
  for (const version of ["v".repeat(60_000), "3.6", "v".repeat(60_000)]) metrics.onRequest("unary", version);
  expect(linesOf(metrics, "etcd_server_client_requests_total")).toEqual([
    'etcd_server_client_requests_total{client_api_version="unknown",type="unary"} 2',
    'etcd_server_client_requests_total{client_api_version="3.6",type="unary"} 1',
  ]);
});

test("learner promotions are counted, and refused ones by reason", () => {
  const metrics = new RequestMetrics(new ApplyMetrics(100));
  for (const refusal of ["too early", undefined, "too early"]) metrics.onPromotion(refusal);
  expect(linesOf(metrics, "etcd_server_learner_promote")).toEqual([
    'etcd_server_learner_promote_failures{Reason="too early"} 2',
    "etcd_server_learner_promote_successes 1",
  ]);
});

test("the duration of ranges is counted separately for successes and failures, and shown after the first range", () => {
  const metrics = new RequestMetrics(new ApplyMetrics(100));
  expect(linesOf(metrics, "etcd_server_range_duration_seconds")).toEqual([]);
  metrics.onRange(0.05, true);
  metrics.onRange(3, false);
  const lines = linesOf(metrics, "etcd_server_range_duration_seconds");
  expect(lines).toContain('etcd_server_range_duration_seconds_bucket{success="true",le="0.0001"} 1');
  expect(lines).toContain('etcd_server_range_duration_seconds_bucket{success="false",le="0.0016"} 0');
  expect(lines).toContain('etcd_server_range_duration_seconds_bucket{success="false",le="0.0032"} 1');
});

test("a request above --warning-apply-duration is reported with its kind and duration", () => {
  const slow: unknown[] = [];
  const applies = new ApplyMetrics(100, (operation, ms) => slow.push([operation, ms]));
  applies.onApplied(RequestKind.put, true, 100, 1);
  applies.onApplied(RequestKind.txn, true, 101, 1);
  applies.onRead(250);
  expect(slow).toEqual([
    ["Txn", 101],
    ["Range", 250],
  ]);
});
