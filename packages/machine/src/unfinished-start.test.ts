import { expect, test } from "vitest";
import { MemoryCluster, Node } from "@quorate/member/testing";

const names = ["m1", "m2", "m3"];

test.each([
  { flags: "its own flags", state: "new", list: names, othersRun: true },
  { flags: "another list", state: "new", list: ["m1", "m2"], othersRun: false },
  { flags: "the state existing", state: "existing", list: names, othersRun: false },
])("a log that has lost its first entries is reported as damaged, with $flags", async ({ state, list, othersRun }) => {
  const cluster = new MemoryCluster();
  for (const name of names) cluster.nodes.set(name, new Node(name));
  for (const name of names) await cluster.boot(name);
  await cluster.clock.until(() => cluster.leader() !== undefined);
  await cluster.settle(cluster.put(cluster.leader(), "a", "1"));
  await cluster.clock.advance(5000);
  const { disk, member } = cluster.node("m1");
  for (const name of othersRun ? ["m1"] : names) cluster.kill(name);

  const log = disk.open(`${member.options.dataDir}/member/wal/0000000000000000-0000000000000000.wal`, "write");
  log.writeAt(new Uint8Array(824), 200);
  log.close();

  await expect(cluster.boot("m1", state, list)).rejects.toThrow(/entries are lost from the log.*keep the directory/);
});
