/** Changes the contents of a test cluster, through the client API of its leader. */
import { AlarmAction, KvError } from "@quorate/api";
import { errorText, type LeaseId, utf8Encode } from "@quorate/base";
import { Client, InputError, type User } from "@quorate/client";
import type { Member } from "@quorate/member";
import type { Seed } from "./cluster-plan.ts";

const allKeys = { key: Uint8Array.of(0), rangeEnd: Uint8Array.of(0) };
/** Requests that run at the same time. */
const batchMax = 500;

async function inBatches<Item>(items: readonly Item[], send: (item: Item) => Promise<unknown>): Promise<void> {
  for (let at = 0; at < items.length; at += batchMax) await Promise.all(items.slice(at, at + batchMax).map(send));
}

export class LockedOutError extends InputError {}

const loginCodes: readonly string[] = ["userEmpty", "authFailed", "permissionDenied"];

/** Throws the error, as a LockedOutError if a client has turned on authentication or changed the user of the cluster. */
export function throwForLogin(error: unknown): never {
  if (!(error instanceof KvError && loginCodes.includes(error.code))) throw error;
  throw new LockedOutError(
    `a client has changed the authentication of the test cluster (${error.message}); call reset()`,
  );
}

export class StoreAdmin {
  readonly endpoint: string;
  readonly #client: Client;
  readonly #root: User | undefined;

  /** @param root undefined for a cluster without authentication. */
  constructor(endpoint: string, ca: string | undefined, root: User | undefined) {
    this.endpoint = endpoint;
    this.#root = root;
    this.#client = new Client({
      endpoints: [endpoint],
      followMembers: false,
      user: root,
      tls: ca ? { ca } : undefined,
    });
  }

  /** Gives a new cluster its user and its keys. */
  async fill(seed: Seed): Promise<void> {
    const root = this.#root;
    const { auth } = this.#client;
    if (root !== undefined && !(await auth.status()).enabled) {
      await auth.userAdd(root.name, root.password);
      await auth.roleAdd("root");
      await auth.userGrantRole(root.name, "root");
      await auth.enable();
    }
    await inBatches(seed, ([key, value]) =>
      this.#client.put({ key: utf8Encode(key), value }).catch((cause: unknown) => {
        throw new InputError(`cannot write the seed ${JSON.stringify(key)}: ${errorText(cause)}`, { cause });
      }),
    );
  }

  /**
   * Removes alarms, leases, keys, users and roles. Authentication stays on only with its user.
   *
   * @param leader reading its state is faster than asking through the API.
   */
  async clear(leader: Member): Promise<void> {
    const client = this.#client;
    const { stateMachine } = leader;
    // A follower may have acknowledged a write that the leader has not applied yet.
    await leader.whenLinearizable();
    await inBatches(stateMachine.alarms.list(), (alarm) => client.alarm({ ...alarm, action: AlarmAction.DEACTIVATE }));
    // Leases end first, so that no waiting client can take a lock that becomes free.
    await inBatches(stateMachine.leases.list(), ({ id }) => this.revoke(id));
    // With authentication, this also shows whether the user of the cluster still works.
    if (stateMachine.store.keys > 0 || stateMachine.auth.isEnabled) await client.deleteRange(allKeys);
    // At revision 1, no user or role has ever existed.
    if (stateMachine.auth.revision === 1) return;
    const { auth } = client;
    const [{ users }, { roles }] = await Promise.all([auth.userList(), auth.roleList()]);
    const isExtra = (name: string): boolean => !stateMachine.auth.isEnabled || name !== "root";
    await inBatches(users.filter(isExtra), (name) => auth.userDelete(name));
    await inBatches(roles.filter(isExtra), (name) => auth.roleDelete(name));
  }

  /** Returns false if the lease does not exist. */
  async revoke(id: LeaseId): Promise<boolean> {
    try {
      await this.#client.leaseRevoke(id);
      return true;
    } catch (error) {
      if (error instanceof KvError && error.code === "leaseNotFound") return false;
      throw error;
    }
  }

  /** Returns the revision before which the history is gone. */
  async compact(): Promise<number> {
    const revision = (await this.#client.range({ key: allKeys.key, countOnly: true })).header?.revision ?? 1;
    await this.#client.compact({ revision, physical: true }).catch((error: unknown) => {
      if (!(error instanceof KvError && error.code === "compacted")) throw error;
    });
    return revision;
  }

  close(): Promise<void> {
    return this.#client.close();
  }
}
