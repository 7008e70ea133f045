import type { BatchTx } from "@quorate/backend";
import { silentLogger } from "@quorate/base";
import { MemoryDisk } from "@quorate/base/testing";
import { openOffline } from "@quorate/datadir/testing";
import type { MemoryCluster } from "./cluster.ts";

/** Returns a copy of the database file of a running member. */
export async function databaseOf(cluster: MemoryCluster, name = "m1"): Promise<Uint8Array> {
  const { disk, running } = cluster.node(name);
  const { backend } = running.storage;
  await cluster.settle(backend.commit());
  const database = new Uint8Array(backend.size());
  const file = disk.open("/data/member/snap/db", "read");
  file.readAt(database, 0);
  file.close();
  return database;
}

/** Returns a copy of a database file in which some rows are changed. */
export async function changedDatabase(
  cluster: MemoryCluster,
  database: Uint8Array,
  change: (batch: BatchTx) => void,
): Promise<Uint8Array> {
  const disk = new MemoryDisk();
  const file = disk.open("/db", "create");
  file.writeAt(database, 0);
  const ports = { disk, clock: cluster.clock, logger: silentLogger };
  const backend = await cluster.settle(openOffline("/db", false, ports));
  change(backend.batch);
  await cluster.settle(backend.close());
  const changed = new Uint8Array(file.size());
  file.readAt(changed, 0);
  return changed;
}
