/**
 * The cluster IPs and node ports of Services.
 *
 * The API server takes a free node port from a bitmap in `ROOT ranges/servicenodeports`, and compares that bitmap with the
 * Services only every three minutes. Meanwhile it would give the port of a returned Service to a second one. So the undo
 * sets the bit first, as the API server does. Up to Kubernetes 1.33, cluster IPs have such a bitmap too.
 */
import { CompareTarget, type KeyValue, newCompare, newPutRequest, newRequestOp } from "@quorate/api";
import { bytesOfText } from "@quorate/base";
import type { Client } from "@quorate/client";
import { readKey } from "../ranges.ts";
import type { ObjectChange } from "./changes.ts";
import { bitmapOf, hasKubernetesFormat, objectOf, type StoredObject, withBitmap } from "./objects.ts";

const bitmaps = ["servicenodeports", "serviceips", "secondaryserviceips"];

/** Returns what no two Services may share. */
export const serviceAddresses = (service: StoredObject): string[] =>
  (["clusterIps", "nodePorts", "healthPort"] as const)
    .flatMap((field) => service.texts(field))
    .filter((one) => one !== "None");

/** Returns NaN for an address of IPv6. */
const numberOf = (address: string): number => address.split(".").reduce((sum, part) => sum * 256 + Number(part), 0);

/** Returns the bit of an address in a range such as `30000-32767` or `10.96.0.0/12`, if it lies there. */
export function bitOf(address: string, range: string): number | undefined {
  const [start = "", end] = range.split(/[-/]/);
  const isNetwork = range.includes("/");
  // The address of a network itself has no bit.
  const bit = numberOf(address) - numberOf(start) - Number(isNetwork);
  const count = isNetwork ? 2 ** (32 - Number(end)) - 2 : Number(end) - Number(start) + 1;
  return bit >= 0 && bit < count ? bit : undefined;
}

function withAddresses(stored: KeyValue, addresses: readonly string[]): Uint8Array | undefined {
  const [range] = objectOf(stored)?.texts("range") ?? [];
  if (range === undefined || !hasKubernetesFormat(stored.value)) return undefined;
  const before = bitmapOf(stored);
  const after = addresses
    .flatMap((one) => bitOf(one, range) ?? [])
    .reduce((all, bit) => all | (1n << BigInt(bit)), before);
  return after === before ? undefined : withBitmap(stored, after);
}

/** The API server frees a bit again if no Service has its address. */
export async function reserveAddresses(client: Client, objects: readonly ObjectChange[]): Promise<void> {
  const all = objects.filter(({ resource }) => resource === "services/specs");
  for (const [root, services] of Map.groupBy(all, (one) => one.root)) {
    const addresses = services.flatMap(({ object }) => (object ? serviceAddresses(object) : []));
    for (const key of bitmaps.map((name) => bytesOfText(`${root}ranges/${name}`))) {
      // A failed compare means that the API server has just changed the bitmap.
      for (let isDone = false; !isDone;) {
        const stored = await readKey(client, key, 0);
        const value = stored && withAddresses(stored, addresses);
        if (stored === undefined || value === undefined) break;
        const compare = [{ ...newCompare(), target: CompareTarget.MOD, key, modRevision: stored.modRevision }];
        const success = [{ ...newRequestOp(), requestPut: { ...newPutRequest(), key, value } }];
        isDone = (await client.txn({ compare, success })).succeeded;
      }
    }
  }
}
