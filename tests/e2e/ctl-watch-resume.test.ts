/** Tests `Client.watch` and `quoratectl watch` while members are killed. */
import { Client, grpcConnect } from "@quorate/client";
import { afterEach, describe, expect, test } from "vitest";
import { startCtl } from "./support/tool-pair.ts";
import { pause, Scope, ServerCluster, serverCommand, waitFor } from "../support/index.ts";

const scope = new Scope();
afterEach(() => scope.close());

function connect(endpoints: readonly string[]): Client {
  const client = new Client({ endpoints, connect: grpcConnect, timeoutMs: 10_000 });
  scope.defer(() => client.close());
  return client;
}

/** Writes one key after another until `isOver` returns true. Returns the last revision. */
async function write(client: Client, isOver: () => boolean): Promise<number> {
  let revision = 0;
  for (let i = 0; !isOver(); i++) {
    const put = client.put({ key: Buffer.from(`w/${i % 50}`), value: Buffer.from(String(i)) });
    // A failed write may still have been applied. The watch shows it.
    const response = await put.catch(() => undefined);
    revision = response?.header?.revision ?? revision;
  }
  return revision;
}

describe.each(["quorate", "etcd-3.6"])("watches over killed members of %s", (program) => {
  const isMissing = serverCommand(program) === undefined;

  test.skipIf(isMissing)(`watches get each event once while members of ${program} are killed and stopped`, async () => {
    const cluster = await ServerCluster.start(scope, { program, members: 3 });
    const watcher = connect(cluster.endpoints);
    const from = { key: Buffer.from("w/"), rangeEnd: Buffer.from("w0") };
    const start = ((await watcher.range(from)).header?.revision ?? 0) + 1;
    const seen: number[][] = [[], [], []];
    const loops = seen.map(async (revisions, index) => {
      for await (const { events } of watcher.watch({ ...from, startRevision: start })) {
        revisions.push(...events.map((event) => event.kv.modRevision));
        if (index === 2) await pause(5);
      }
    });
    let isOver = false;
    const writes = write(connect(cluster.endpoints), () => isOver);
    const leader = await cluster.leader();
    await leader.kill();
    await pause(1500);
    leader.start();
    await leader.ready();
    await (await cluster.leader()).stop();
    await pause(500);
    isOver = true;
    const last = await writes;
    await waitFor("all events", () => seen.every((revisions) => (revisions.at(-1) ?? 0) >= last));
    await watcher.close();
    await Promise.all(loops);
    for (const revisions of seen) {
      expect(revisions).toEqual(Array.from({ length: revisions.length }, (_, i) => start + i));
    }
  });

  test.skipIf(isMissing)(`quoratectl watch continues after the leader of ${program} was killed`, async () => {
    const cluster = await ServerCluster.start(scope, { program, members: 3 });
    const leader = await cluster.leader();
    // The command connects to the leader first.
    const endpoints = [leader, ...cluster.members.filter((member) => member !== leader)].map((one) => one.clientUrl);
    const watch = startCtl(scope, "quoratectl", ["watch", "k", "--rev=2"], endpoints);
    const writer = connect(endpoints);
    await writer.put({ key: Buffer.from("k"), value: Buffer.from("before") });
    await watch.wrote(/before/);
    await leader.kill();
    await waitFor("a write", async () => writer.put({ key: Buffer.from("k"), value: Buffer.from("after") }));
    await watch.wrote(/after/);
    await watch.stop("SIGKILL");
    expect(watch.stdout.replace(/(PUT\nk\nafter\n)+$/, "$1")).toBe("PUT\nk\nbefore\nPUT\nk\nafter\n");
    expect(watch.stderr).toBe("");
  });
});
