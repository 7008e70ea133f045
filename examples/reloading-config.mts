// Configuration that reloads. While this runs, try:
//
//   quoratectl put config/limits '{"requestsPerSecond": 50}'
//   quoratectl put config/limits '{"requestsPerSecond": "fifty"}'
import { connect, json } from "@quorate/client";
import { z } from "zod";

const Limits = z.object({ requestsPerSecond: z.number().positive() });
const defaults: z.infer<typeof Limits> = { requestsPerSecond: 10 };

const etcd = connect(); // ETCDCTL_ENDPOINTS, or 127.0.0.1:2379
const onError = (error: Error): void => console.error(`keeping the last valid limits; ${error.message}`);
const config = etcd.keyspace("config/", json(Limits)).follow({ prefix: "limits", onError });
for (const signal of ["SIGINT", "SIGTERM"]) process.once(signal, () => void etcd.close().catch(console.error));

// If the cluster is not up yet, `ready` rejects, but the copy goes on. The loop then waits for the cluster.
await config.ready.catch(() => undefined);

// A request handler would just read `config.current`. The loop is for work that a change causes.
for await (const _ of config) {
  const { requestsPerSecond } = config.current.get("limits")?.value ?? defaults;
  console.log(`${requestsPerSecond} requests per second`);
}
