/** Small records that were each written after a large value are read within the memory limit. */
import { existsSync } from "node:fs";
import { afterEach, describe, expect, test } from "vitest";
import { realBinary, scaled, Scope, ServerCluster } from "../../support/index.ts";
import { peakMib, PlainClient } from "./plain-client.ts";

let scope = new Scope();
afterEach(async () => {
  await scope.close();
  scope = new Scope();
});

const { records, limitMib } = scaled({ records: 300, limitMib: 256 }, { records: 600, limitMib: 512 });
const small = { key: btoa("small/"), range_end: btoa("small0") };
const writers = ["quorate", ...(realBinary("etcd-3.7") === undefined ? [] : ["etcd-3.7"])];

describe.skipIf(!existsSync("/proc/self/status"))("small records between values of 1 MB", { timeout: 300_000 }, () => {
  test.each(writers)("each reader stays within the memory limit, in a file that %s has written", async (program) => {
    // A start reads the entries since the last snapshot into memory.
    const flags = ["--snapshot-count=20"];
    const [member] = (await ServerCluster.start(scope, { program, members: 1, flags })).members;
    const writer = new PlainClient(scope, member.clientUrl);
    for (let i = 0; i < records; i++) {
      expect(await writer.put(`large/${i}`, Buffer.alloc(1e6, i))).toBe("ok");
      expect(await writer.put(`small/${i}`, Buffer.alloc(100, i))).toBe("ok");
    }
    const post = (path: string, request: object) =>
      fetch(`${member.clientUrl}/v3/${path}`, { method: "POST", body: JSON.stringify(request) });
    const ask = async (path: string, request: object) => (await post(path, request)).json();
    const { hash } = await ask("maintenance/hashkv", {});
    writer.session.destroy();
    await member.stop();
    member.program = "quorate";
    member.flags.push(`--memory-limit=${limitMib}MiB`);
    member.start();
    await member.ready();

    const watched = async (request: object): Promise<number> => {
      let text = "";
      const count = (): number => text.split('"kv":').length - 1;
      for await (const chunk of (await post("watch", { create_request: { ...small, ...request } })).body) {
        text += Buffer.from(chunk).toString();
        if (count() >= records) break;
      }
      return count();
    };
    const listed = async (request: object) => (await ask("kv/range", { ...small, ...request })).kvs.length;
    const deleted = 2 * records + 2;
    const readers = {
      list: () => listed({}),
      "sorted list": () => listed({ sort_target: "VALUE" }),
      watch: () => watched({ start_revision: 2 }),
      transaction: async () =>
        (await ask("kv/txn", { success: [{ request_range: small }] })).responses[0].response_range.kvs.length,
      hash: async () => ((await ask("maintenance/hashkv", {})).hash === hash ? records : 0),
      deletion: async () => (await ask("kv/deleterange", { ...small, prev_kv: true })).prev_kvs.length,
      "watch with previous pairs": () => watched({ start_revision: deleted, prev_kv: true }),
      compaction: async () => {
        await ask("kv/compaction", { revision: deleted, physical: true });
        return Number((await ask("kv/range", { key: btoa("a"), range_end: btoa("z"), count_only: true })).count);
      },
    };
    for (const [name, read] of Object.entries(readers)) {
      expect(await read(), name).toBe(records);
      expect(peakMib(member.process), name).toBeLessThan(limitMib);
    }
  });
});
