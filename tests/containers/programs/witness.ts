/**
 * Writes through the Service for clients, with the credentials of the user app, and reads at each ready pod. It prints
 * one JSON line for each acknowledged write and each read.
 */
import { resolve4 } from "node:dns/promises";
import { setTimeout as sleep } from "node:timers/promises";
import { Client } from "@quorate/client";
import { answersOk, api, watch } from "./objects.ts";

export type Testimony =
  | { readonly kind: "write"; readonly key: string; readonly revision: number }
  /** `floor` is the revision of a write that was acknowledged before the read. */
  | { readonly kind: "read"; readonly clusterId: string; readonly revision: number; readonly floor: number };

const tell = (testimony: Testimony): boolean => process.stdout.write(`${JSON.stringify(testimony)}\n`);
const secret = () => api("GET", "secrets/quorate-user-app").catch(() => undefined);

async function repeat(pauseMs: number, step: (round: number) => Promise<unknown>): Promise<void> {
  for (let round = 0; round < 20_000; round++) await Promise.all([step(round).catch(() => undefined), sleep(pauseMs)]);
}

while ((await secret()) === undefined) await sleep(500);
const { data = {} } = await api("GET", "secrets/quorate-user-app");
const [ca, cert, key] = ["ca", "cert", "key"].map((name) => atob(data[`${name}.pem`] ?? ""));
const clientOf = (host: string): Client =>
  new Client({ endpoints: [`${host}:2379`], tls: { ca, cert, key }, followMembers: false, timeoutMs: 3000 });

const writer = clientOf("quorate-client.default.svc");
const readers = new Map<string, Client>();
let acknowledged = 0;

async function write(round: number): Promise<void> {
  const { header } = await writer.put({ key: Buffer.from(`witness/${round}`) });
  acknowledged = header?.revision ?? 0;
  tell({ kind: "write", key: `witness/${round}`, revision: acknowledged });
}

async function read(address: string): Promise<void> {
  if (!(await answersOk(`http://${address}:2381/readyz`, 1000))) return;
  const reader = readers.get(address) ?? clientOf(address);
  const floor = acknowledged;
  readers.set(address, reader);
  const { header } = await reader.range({ key: Buffer.from("witness") });
  tell({ kind: "read", clusterId: String(header?.clusterId), revision: header?.revision ?? 0, floor });
}

await Promise.all([
  // Without its release, it would only use CPU for connections that fail.
  repeat(1000, () =>
    watch("configmaps", ({ metadata }, isGone) => {
      if (isGone && metadata.name === "quorate-founded") process.exit(0);
    }),
  ),
  repeat(200, write),
  repeat(500, async () => await Promise.allSettled((await resolve4("quorate.default.svc.cluster.local")).map(read))),
]);
