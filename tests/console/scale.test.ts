/** The console with a million keys, and with thousands of changes per second. */
import { readFileSync } from "node:fs";
import { newPutRequest, newRequestOp } from "@quorate/api";
import { expect, test } from "vitest";
import { waitFor } from "../support/index.ts";
import { card, goTo, hasBrowser, open, press, see, startCluster, startConsole } from "./support.ts";

test.runIf(hasBrowser)("the page follows a million keys while they are written", { timeout: 600_000 }, async () => {
  const { cluster, etcd } = await startCluster({ program: "quorate", members: 1 });
  const { url, program } = await startConsole(cluster);
  const [live, browsing] = [await open(url), await open(url)];
  for (const page of [live, browsing]) await goTo(page, "Keys");
  await see(live, "Changes below this folder appear here");

  const startedMs = performance.now();
  let written = 0;
  const write = async (): Promise<void> => {
    while (written < 1_000_000) {
      const keys = Array.from({ length: 100 }, () => Buffer.from(`many/${1_000_000 + written++}`));
      await etcd.client.txn({
        success: keys.map((key) => ({ ...newRequestOp(), requestPut: { ...newPutRequest(), key } })),
      });
    }
  };
  let slowestMs = 0;
  const browse = async (): Promise<void> => {
    await press(card(browsing, "Keys"), "many/");
    for (let page = 1; page <= 10; page++) {
      await waitFor("more keys", () => written >= page * 90_000, { timeoutMs: 300_000, intervalMs: 200 });
      const beforeMs = performance.now();
      await press(browsing, "Next →");
      await see(card(browsing, "Keys"), String(1_000_000 + 100 * page));
      slowestMs = Math.max(slowestMs, performance.now() - beforeMs);
    }
  };
  await Promise.all([write(), write(), write(), write(), browse()]);
  const perSecond = 1e9 / (performance.now() - startedMs);
  await see(card(live, "Live changes"), "many/1999999");

  const consoleMb = Number(/VmHWM:\s*(\d+)/.exec(readFileSync(`/proc/${program.pid}/status`, "utf8"))?.[1]) / 1000;
  const pageMb = (await live.evaluate<number>("performance.memory.usedJSHeapSize")) / 1e6;
  process.stdout.write(`${JSON.stringify({ perSecond, slowestMs, consoleMb, pageMb })}\n`);
  expect(consoleMb).toBeLessThan(300);
  expect(pageMb).toBeLessThan(100);
});
