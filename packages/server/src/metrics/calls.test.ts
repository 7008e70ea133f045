import { KVMethods, LockMethods } from "@quorate/api";
import { expect, test } from "vitest";
import { CallMetrics } from "./calls.ts";
import { MetricsWriter } from "./exposition.ts";

test("calls are counted by method, except invented methods, which could have any number and length", () => {
  const metrics = new CallMetrics();
  const call = (path: string): void => {
    metrics.callStarted(path);
    metrics.callEnded(path, false, 12, 1);
  };
  for (let i = 0; i < 300; i++) call(`/made.up/${i}`);
  call(KVMethods.put);
  call(LockMethods.lock);
  const w = new MetricsWriter();
  metrics.write(w, { received: 0, sent: 0 });
  const started = w
    .text()
    .split("\n")
    .filter((line) => line.startsWith("grpc_server_started_total"));
  expect(started).toContain(
    'grpc_server_started_total{grpc_method="Snapshot",grpc_service="etcdserverpb.Maintenance",grpc_type="server_stream"} 0',
  );
  expect(started.filter((line) => !line.endsWith(" 0"))).toEqual([
    'grpc_server_started_total{grpc_method="Put",grpc_service="etcdserverpb.KV",grpc_type="unary"} 1',
    'grpc_server_started_total{grpc_method="Lock",grpc_service="v3lockpb.Lock",grpc_type="unary"} 1',
  ]);
});
