/** The clients. Each keeps a fixed pace, so that a faster machine does the same work. */
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import type { IncomingMessage } from "node:http";
import { get } from "node:https";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { SeededRandom } from "@quorate/base";
import { secured } from "../e2e/support/key-cluster.ts";
import { agedKey, agedLock } from "../support/aging.ts";
import { pause, type ServerMember, testSeed } from "../support/index.ts";
import type { CallKind, Calls, Endpoints } from "./calls.ts";
import { type Deployment, type Etcd, login } from "./deployment.ts";
import { dataPrefix, type Ledger, type StoredKey } from "./ledger.ts";

const keyCount = 1000;
const ttlSeconds = 5;
const writersPerMember = 4;

/**
 * For each member. At this pace, the writes replace the history of a full database in about an hour. Two slow cores
 * still have idle time, without which the latency would only show the speed of the machine.
 */
const callsPerSecond = { write: 25, lock: 1, lease: 1, connection: 0.5, list: 0.03, scrape: 0.1 } as const;

/** A size in bytes is drawn from one of these rows. Most are those of Kubernetes' pods, and the mean is 5.8 kB. */
const sizes: readonly { readonly from: number; readonly to: number }[] = [
  { perMille: 150, from: 0, to: 200 },
  { perMille: 700, from: 3000, to: 6000 },
  { perMille: 134, from: 0, to: 20_000 },
  { perMille: 15, from: 0, to: 100_000 },
  { perMille: 1, from: 0, to: 1_000_000 },
].flatMap((row) => Array.from({ length: row.perMille }, () => row));

export async function listKeys(etcd: Etcd, prefix = ""): Promise<{ revision: number; keys: StoredKey[] }> {
  const listing = etcd.keyspace("").list({ prefix });
  const keys = await listing.toArray();
  return { keys, revision: listing.revision };
}

export class Workload {
  readonly #deployment: Deployment;
  readonly #ledger: Ledger;
  readonly #calls: Calls;
  readonly #random: SeededRandom = new SeededRandom(testSeed);
  readonly #clients: Etcd[] = [];
  readonly #callers: Promise<void>[] = [];
  readonly #watchers: Promise<void>[];
  readonly #endOfWatches: AbortController = new AbortController();
  #isCalling = true;
  #serial = 0;

  constructor(deployment: Deployment, ledger: Ledger, calls: Calls) {
    this.#deployment = deployment;
    this.#ledger = ledger;
    this.#calls = calls;
    this.#watchers = deployment.members.map((member) => this.#watch(member));
    for (const member of deployment.members) {
      // The first client stays with its member, so that each member keeps getting writes. The second one fails over.
      const fixed = deployment.connect("app", [member]);
      const roaming = deployment.connect("app", [...new Set([member, ...deployment.members])]);
      this.#clients.push(fixed, roaming);
      this.#repeat("write", "one member", () => this.#write(fixed), 1 / writersPerMember);
      for (let writer = 1; writer < writersPerMember; writer++)
        this.#repeat("write", "all members", () => this.#write(roaming), 1 / writersPerMember);
      this.#repeat("lock", "all members", () => this.#lock(roaming));
      this.#repeat("lease", "all members", () => this.#putWithLease(roaming));
      this.#repeat("list", "one member", () => ledger.list(() => listKeys(fixed, dataPrefix)));
      this.#repeat("connection", "one member", () => this.#visit(member));
      this.#repeat("scrape", "one member", () => this.#scrape(member));
    }
  }

  #repeat(kind: Exclude<CallKind, "event">, endpoints: Endpoints, call: () => Promise<unknown>, share = 1): void {
    const periodMs = Math.round(1000 / (callsPerSecond[kind] * share));
    const loop = async (): Promise<void> => {
      while (this.#isCalling)
        await Promise.all([
          this.#calls.make(kind, endpoints, call),
          pause(periodMs / 2 + this.#random.below(periodMs)),
        ]);
    };
    this.#callers.push(loop());
  }

  /** A quarter of it is random, so that it compresses about as well as JSON. */
  #newValue(bytes = 0): string {
    return `${++this.#serial} ${randomBytes(bytes >> 3).toString("hex")}`.padEnd(bytes, " all is well;");
  }

  #write(etcd: Etcd): Promise<void> {
    const key = `${dataPrefix}keys/${this.#random.below(keyCount)}`;
    if (this.#random.below(20) === 0) {
      return this.#ledger.write({ key }, async () => {
        const { header, deleted } = await etcd.client.deleteRange({ key: Buffer.from(key) });
        return deleted > 0 ? header?.revision : undefined;
      });
    }
    const { from, to } = sizes[this.#random.below(sizes.length)];
    const value = this.#newValue(from + this.#random.below(to - from));
    return this.#ledger.write({ key, value }, async () => (await etcd.keyspace("").put(key, value)).revision);
  }

  #putWithLease(etcd: Etcd): Promise<void> {
    const value = this.#newValue();
    const key = `${dataPrefix}leased/${this.#serial}`;
    this.#ledger.willExpire(key, performance.now() + ttlSeconds * 1000);
    const put = async (): Promise<number> => (await etcd.keyspace("").put(key, value, { ttlSeconds })).revision;
    return this.#ledger.write({ key, value }, put);
  }

  /** Writes under the lock, on the condition that the cluster knows this holder too. */
  #lock(etcd: Etcd): Promise<void> {
    const change = { key: `${dataPrefix}guarded`, value: this.#newValue() };
    const then = [etcd.keyspace("").op.put(change.key, change.value)];
    return etcd.withLock(
      agedLock,
      (lock) =>
        this.#ledger.hold(lock, () =>
          this.#ledger.write(change, async () => {
            const { succeeded, revision } = await etcd.txn({ if: [lock.held], then });
            if (!succeeded) throw new Error(`the holder ${lock.token} has lost the lock`);
            return revision;
          }),
        ),
      { timeoutMs: 120_000 },
    );
  }

  /** Connects, reads, and leaves while a watch is open. Some visitors log in with a password. */
  async #visit(member: ServerMember): Promise<void> {
    const etcd = this.#deployment.connect("app", [member], this.#random.below(20) === 0 ? login : undefined);
    try {
      const key = agedKey(this.#serial);
      if ((await etcd.keyspace("").get(key)) === undefined) throw new Error(`${key} is missing`);
      const options = { announcesStarts: true, signal: AbortSignal.timeout(5000) };
      await etcd.client.watch({ key: Buffer.from(key) }, options).next();
    } finally {
      await etcd.close();
    }
  }

  async #scrape({ clientUrl }: ServerMember): Promise<void> {
    const pem = (name: string): Buffer => readFileSync(join(this.#deployment.folder, "app", `${name}.pem`));
    const options = { ca: pem("ca"), cert: pem("cert"), key: pem("key"), signal: AbortSignal.timeout(5000) };
    const request = get(`${secured(clientUrl)}/metrics`, options).on("error", () => undefined); // Both waits report it.
    const [response] = (await once(request, "response")) as [IncomingMessage];
    if (!(await text(response)).includes("\netcd_server_has_leader 1\n")) throw new Error("the metrics show no leader");
  }

  async #watch(member: ServerMember): Promise<void> {
    const etcd = this.#deployment.connect("app", [member]);
    const { signal } = this.#endOfWatches;
    while (!signal.aborted) {
      try {
        const from = this.#ledger.nextRevisionOf(member.name);
        for await (const { revision, changes } of etcd.keyspace("").watch({ from, signal })) {
          this.#ledger.onEvents(member.name, revision, changes, performance.now());
          this.#calls.count("event", changes.length);
        }
      } catch (error) {
        if (!signal.aborted) this.#calls.onFailure("event", "one member", error);
      }
      await pause(100);
    }
    await etcd.close();
  }

  /** The watchers go on, so that they see the last leases expire. */
  async stopCalls(): Promise<void> {
    this.#isCalling = false;
    await Promise.all(this.#callers);
    await Promise.all(this.#clients.map((etcd) => etcd.close()));
  }

  async stop(): Promise<void> {
    this.#endOfWatches.abort();
    await Promise.all([this.stopCalls(), ...this.#watchers]);
  }
}
