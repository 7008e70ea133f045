// A service whose instances know each other. Start this in several terminals, then stop or kill one.
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { connect } from "@quorate/client";

const server = createServer((_request, response) => response.end("hello\n")).listen(0, "127.0.0.1");
await once(server, "listening");
const address = `127.0.0.1:${(server.address() as AddressInfo).port}`;

const etcd = connect(); // ETCDCTL_ENDPOINTS, or 127.0.0.1:2379

// This waits until the cluster is up. The registration returns by itself, for example after a long outage.
await etcd.services.register("services/hello", { address }, { ttlSeconds: 5, timeoutMs: Infinity });
for (const signal of ["SIGINT", "SIGTERM"]) process.once(signal, () => void etcd.close().catch(console.error));

for await (const instances of etcd.services.follow("services/hello")) {
  console.log(`${instances.length} instances: ${instances.map((instance) => instance.address).join(" ")}`);
}
server.close();
