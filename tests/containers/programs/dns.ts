/** Stands in for the DNS of Kubernetes. As CoreDNS does by default, it can keep each answer for 30 s, also a negative one. */
import { readFileSync } from "node:fs";
import { DnsServer } from "@quorate/platform/testing";
import { hostAddress } from "./objects.ts";

const cacheMs = 30_000;

/**
 * @param settingPath a file with a text. The cache keeps the names that contain it, and none if it is empty.
 * @param current returns the addresses of each name.
 */
export async function serveDns(settingPath: string, current: () => ReadonlyMap<string, string[]>): Promise<void> {
  const dns = await new DnsServer().listen(hostAddress, 53);
  const askedMs = new Map<string, number>();
  setInterval(() => {
    const cached = readFileSync(settingPath, "utf8");
    const names = current();
    const nowMs = performance.now();
    for (const name of dns.asked.splice(0)) if (!askedMs.has(name)) askedMs.set(name, nowMs);
    for (const [name, atMs] of askedMs) {
      // The name of a Service for clients stands in for its virtual address, which follows the pods at once.
      if (cached === "" || !name.includes(cached) || name.includes("-client.") || nowMs - atMs >= cacheMs)
        askedMs.delete(name);
    }
    for (const name of dns.names.keys()) if (!askedMs.has(name)) dns.names.delete(name);
    for (const [name, address] of names) if (!askedMs.has(name)) dns.names.set(name, { address });
  }, 100);
}
