import { KVMethods, LockMethods, TrafficMethods, WatchMethods } from "@quorate/api";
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
  metrics.write(w);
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

test("the sample of quoratectl top is no slow call, and the messages of a stream are counted", () => {
  const metrics = new CallMetrics();
  metrics.hasHistograms = true;
  for (const path of [TrafficMethods.sample, KVMethods.put]) metrics.callEnded(path, false, 0, 3000);
  const watch = { path: WatchMethods.watch };
  metrics.streamReceived(watch, new Uint8Array(7));
  for (const bytes of [10, 20]) metrics.streamSent(watch, bytes);
  const w = new MetricsWriter();
  metrics.write(w);
  const lines = w
    .text()
    .match(/^(etcd_network|grpc_server_handling_seconds_sum|grpc_server_msg.*"Watch").* [1-9]\d*$/gm);
  expect(lines.map((line) => line.replace(/,grpc_service.*"/, ""))).toEqual([
    "etcd_network_client_grpc_received_bytes_total 7",
    "etcd_network_client_grpc_sent_bytes_total 30",
    'grpc_server_handling_seconds_sum{grpc_method="Put"} 3',
    'grpc_server_msg_received_total{grpc_method="Watch"} 1',
    'grpc_server_msg_sent_total{grpc_method="Watch"} 2',
  ]);
});
