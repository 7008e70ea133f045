import { decodeKeyValue } from "@quorate/api";
import { probeKey, probeValue } from "./load.ts";
import { withClient } from "./member-calls.ts";

const allKeys = { key: Uint8Array.of(0), rangeEnd: Uint8Array.of(0) };
const limit = 100;

/**
 * Reads from the members what they must contain after the workloads, because the load generator checks no responses.
 *
 * @throws Error with the first wrong result.
 */
export async function checkAnswers(urls: readonly string[], keysMin: number): Promise<void> {
  await checkProbe(urls);
  await Promise.all(urls.map((url) => checkRanges(url, keysMin)));
  await checkHashes(urls);
}

async function checkProbe(urls: readonly string[]): Promise<void> {
  for (const url of urls) {
    for (const serializable of [false, true]) {
      const { kvs } = await withClient(url, (client) => client.range({ key: Buffer.from(probeKey), serializable }));
      const value = kvs[0] === undefined ? undefined : Buffer.from(decodeKeyValue(kvs[0]).value).toString();
      if (value !== probeValue) throw new Error(`${url} gives ${value?.length ?? "no"} bytes for ${probeKey}`);
    }
  }
}

async function checkRanges(url: string, keysMin: number): Promise<void> {
  await withClient(url, async (client) => {
    const keys = (await client.range({ ...allKeys, keysOnly: true })).kvs.length;
    if (keys < keysMin) throw new Error(`${url} has ${keys} of at least ${keysMin} keys`);
    const counted = await client.range({ ...allKeys, countOnly: true });
    if (counted.count !== keys || counted.kvs.length > 0) throw new Error(`${url} counts ${counted.count} of ${keys}`);
    const { kvs, more, count } = await client.range({ ...allKeys, limit });
    const names = kvs.map((kv) => Buffer.from(decodeKeyValue(kv).key).toString("latin1"));
    if (names.length !== limit || count !== keys || !more) {
      throw new Error(`${url} gives ${names.length} keys of ${limit}, counts ${count} of ${keys}`);
    }
    if (names.some((name, i) => i > 0 && name <= (names[i - 1] as string)))
      throw new Error(`${url}: keys out of order`);
  });
}

/** Checks that all members have the same data at the same revision. */
export async function checkHashes(urls: readonly string[]): Promise<void> {
  const revisions = await Promise.all(
    urls.map((url) =>
      withClient(url, async (client) => (await client.range({ ...allKeys, limit: 1 })).header?.revision ?? 0),
    ),
  );
  const revision = Math.min(...revisions);
  const hashes = await Promise.all(
    urls.map((url) => withClient(url, async (client) => (await client.hashKv(revision)).hash)),
  );
  if (new Set(hashes).size > 1) throw new Error(`members differ at revision ${revision}: ${hashes.join(", ")}`);
}
