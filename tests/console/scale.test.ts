/** The console with very many keys, and with thousands of changes per second. */
import { readFileSync } from "node:fs";
import { newPutRequest, newRequestOp } from "@quorate/api";
import { expect, test } from "vitest";
import { scaled, waitFor } from "../support/index.ts";
import { card, follow, goTo, hasBrowser, open, press, see, startCluster, startConsole } from "./support.ts";

const keyCount = scaled(30_000, 1_000_000);
const pages = scaled(3, 10);

test.runIf(hasBrowser)("the page follows very many keys while they are written", { timeout: 600_000 }, async () => {
  const { cluster, etcd } = await startCluster({ program: "quorate", members: 1 });
  const { url, program } = await startConsole(cluster);
  const live = await open(url);
  const browsing = await open(url);
  for (const page of [live, browsing]) await goTo(page, "Keys");
  await see(live, "Changes below this folder appear here");

  const startedMs = performance.now();
  let written = 0;
  const write = async (): Promise<void> => {
    while (written < keyCount) {
      const keys = Array.from({ length: 100 }, () => Buffer.from(`many/${1_000_000 + written++}`));
      await etcd.client.txn({
        success: keys.map((key) => ({ ...newRequestOp(), requestPut: { ...newPutRequest(), key } })),
      });
    }
  };
  let slowestMs = 0;
  const browse = async (): Promise<void> => {
    await follow(card(browsing, "Keys"), "many/");
    for (let page = 1; page <= pages; page++) {
      await waitFor("more keys", () => written >= (0.9 * keyCount * page) / pages, {
        timeoutMs: 300_000,
        intervalMs: 200,
      });
      const beforeMs = performance.now();
      await press(browsing, "Next →");
      await see(card(browsing, "Keys"), String(1_000_000 + 100 * page));
      slowestMs = Math.max(slowestMs, performance.now() - beforeMs);
    }
  };
  await Promise.all([write(), write(), write(), write(), browse()]);
  const perSecond = (1000 * keyCount) / (performance.now() - startedMs);
  await see(card(live, "Live changes"), `many/${1_000_000 + keyCount - 1}`);

  const consoleMb = Number(/VmHWM:\s*(\d+)/.exec(readFileSync(`/proc/${program.pid}/status`, "utf8"))?.[1]) / 1000;
  const pageMb = (await live.evaluate<number>("performance.memory.usedJSHeapSize")) / 1e6;
  process.stdout.write(`${JSON.stringify({ perSecond, slowestMs, consoleMb, pageMb })}\n`);
  expect(consoleMb).toBeLessThan(300);
  expect(pageMb).toBeLessThan(100);
});
