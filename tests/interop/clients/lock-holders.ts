/**
 * Clients that repeatedly take one lock, in different ways. The holder writes its lock key into the journal of its way.
 * These transactions fail if the lock key no longer exists.
 */
import {
  CompareResult,
  CompareTarget,
  decodeLockResponse,
  encodeLockRequest,
  encodeUnlockRequest,
  LockMethods,
  newCompare,
  newPutRequest,
  newRequestOp,
} from "@quorate/api";
import { Caller, Client, connect, type Etcd, Session } from "@quorate/client";
import { pause, realBinary, runProgram, type Scope } from "../../support/index.ts";

export interface Contest {
  readonly endpoints: readonly string[];
  readonly lock: string;
  /** The prefix of the journal keys. */
  readonly journals: string;
}

export const ways = ["go", "etcdctl", "service", "library"] as const;

const ttlSeconds = 2;
const attemptMs = 10_000;
const writes = 3;
const writePauseMs = 20;

/**
 * Takes the lock repeatedly until it is stopped. If a member does not respond, the next attempt starts from the
 * beginning.
 */
export abstract class Holder {
  protected readonly contest: Contest;
  protected readonly stopping: AbortController = new AbortController();
  readonly #ended: Promise<void>;

  constructor(contest: Contest) {
    this.contest = contest;
    this.#ended = this.#run();
  }

  async #run(): Promise<void> {
    await pause(1);
    while (!this.stopping.signal.aborted) await this.hold().catch(() => pause(100));
  }

  /** Takes the lock once and releases it. */
  protected abstract hold(): Promise<void>;

  async stop(): Promise<void> {
    this.stopping.abort();
    await this.#ended;
  }
}

/** Uses `etcdctl lock NAME COMMAND`. The command gets the key in its environment. */
export class EtcdctlHolder extends Holder {
  protected override async hold(): Promise<void> {
    const { endpoints, lock, journals } = this.contest;
    const etcdctl = realBinary("etcdctl-3.6") ?? "etcdctl";
    const txn = `create("%s") > "0"\\n\\nput ${journals}etcdctl %s\\n\\n\\n`;
    const write = `printf '${txn}' "$ETCD_LOCK_KEY" "$ETCD_LOCK_KEY" | "${etcdctl}" txn`;
    const command = Array.from({ length: writes }, () => write).join("; ");
    const env = { ETCDCTL_ENDPOINTS: endpoints.join(",") };
    const options = { env, timeoutMs: attemptMs };
    await runProgram(etcdctl, ["lock", `--ttl=${ttlSeconds}`, lock, "--", "sh", "-c", command], options);
  }
}

/** Uses etcd's Go package `concurrency`. */
export function holdWithGo(scope: Scope, { endpoints, lock, journals }: Contest): void {
  const command = realBinary("lock-client") ?? "lock-client";
  scope.spawn({ name: "lock-client", command, args: [endpoints.join(","), lock, `${journals}go`] });
}

/** Uses the gRPC service `v3lockpb.Lock`. */
export class ServiceHolder extends Holder {
  readonly #client: Client;
  readonly #caller: Caller;

  constructor(contest: Contest) {
    super(contest);
    const { endpoints } = contest;
    this.#client = new Client({ endpoints });
    this.#caller = new Caller({ endpoints });
  }

  protected override async hold(): Promise<void> {
    const { lock, journals } = this.contest;
    const { signal } = this.stopping;
    const session = await Session.open(this.#client, { ttlSeconds, signal });
    try {
      const request = encodeLockRequest({ name: Buffer.from(lock), lease: session.leaseId });
      const options = { timeoutMs: attemptMs, signal: AbortSignal.any([signal, session.signal]) };
      const { key } = decodeLockResponse(await this.#caller.call(LockMethods.lock, request, "write", options));
      for (let i = 0; i < writes; i++) {
        const holds = { ...newCompare(), key, target: CompareTarget.CREATE, result: CompareResult.GREATER };
        const put = { ...newPutRequest(), key: Buffer.from(`${journals}service`), value: key };
        await this.#client.txn({ compare: [holds], success: [{ ...newRequestOp(), requestPut: put }] });
        await pause(writePauseMs);
      }
      await this.#caller.call(LockMethods.unlock, encodeUnlockRequest({ key }), "write");
    } finally {
      await session.close();
    }
  }

  override async stop(): Promise<void> {
    await super.stop();
    await this.#caller.close();
    await this.#client.close();
  }
}

/** Uses `session.lock` of the client for Node. */
export class LibraryHolder extends Holder {
  readonly #etcd: Etcd = connect({ endpoints: this.contest.endpoints });

  protected override async hold(): Promise<void> {
    const { signal } = this.stopping;
    const journals = this.#etcd.keyspace(this.contest.journals);
    const session = await this.#etcd.session({ ttlSeconds, signal });
    try {
      const lock = await session.lock(this.contest.lock, { signal });
      for (let i = 0; i < writes; i++) {
        await this.#etcd.txn({ if: [lock.held], then: [journals.op.put("library", lock.key)] });
        await pause(writePauseMs);
      }
      await lock.close();
    } finally {
      await session.close();
    }
  }

  override async stop(): Promise<void> {
    await super.stop();
    await this.#etcd.close();
  }
}
