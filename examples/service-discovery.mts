// A service whose instances know each other. Start this in several terminals, then stop or kill one.
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { setTimeout as sleep } from "node:timers/promises";
import { connect } from "@quorate/client";

const server = createServer((_request, response) => response.end("hello\n")).listen(0, "127.0.0.1");
await once(server, "listening");
const address = `127.0.0.1:${(server.address() as AddressInfo).port}`;

const etcd = connect(); // ETCDCTL_ENDPOINTS, or 127.0.0.1:2379
for (const signal of ["SIGINT", "SIGTERM"]) process.once(signal, () => void etcd.close());

/** A registration ends with its session, for example after a long outage. Then it needs a new one. */
async function stayRegistered(): Promise<void> {
  while (server.listening) {
    try {
      const session = await etcd.session({ ttlSeconds: 5 });
      await session.register("services/hello", { address }).catch(() => session.close());
      if (!session.signal.aborted) await once(session.signal, "abort");
    } catch (error) {
      console.error(`not registered: ${String(error)}`);
    }
    await sleep(500);
  }
}

async function showInstances(): Promise<void> {
  for await (const instances of etcd.services.follow("services/hello")) {
    console.log(`${instances.length} instances: ${instances.map((instance) => instance.address).join(" ")}`);
  }
  server.close();
}

await Promise.all([stayRegistered(), showInstances()]);
