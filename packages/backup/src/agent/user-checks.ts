/** Events do not show changes of users. So the agent asks for their state after it has received a revision. */
import { setTimeout as sleep } from "node:timers/promises";
import { ClientError, isTemporary, type RequestOptions, Status } from "@quorate/client";
import { type Recorded, UsersState } from "../format/events.ts";
import { type AuthState, setupDigest } from "../format/setup.ts";
import type { AgentContext } from "./context.ts";

/** The writes of the last pause stay unchecked if the cluster is lost. But each question is a log entry in etcd. */
const pauseMs = { min: 100, max: 1000 } as const;
/** The last events of a lost cluster must not wait long for an answer. */
const waitMsMax = 2000;
const pollMs = 5;

type Source = Pick<AgentContext, "client" | "target">;

/** etcd 3.4 has no revision of its users. Its lists show every change except a password, and `auth enable`. */
async function listUsers({ client: { auth } }: Source, options: RequestOptions): Promise<unknown[]> {
  const all: unknown[] = [];
  for (const user of (await auth.userList(options)).users) all.push(user, (await auth.userGet(user, options)).roles);
  for (const role of (await auth.roleList(options)).roles) all.push(role, (await auth.roleGet(role, options)).perm);
  return all;
}

/** @returns as `setup` the setup without its settings, and `users` of `Recorded`. */
export async function readSetup(
  source: Source,
  options: RequestOptions = {},
): Promise<{ setup: string; users: string }> {
  const digest = (users: AuthState | unknown[]): string => setupDigest(users, source.target.recipients);
  try {
    const { enabled, authRevision } = await source.client.auth.status(options);
    return { setup: digest({ enabled, authRevision }), users: enabled ? `${authRevision}` : UsersState.off };
  } catch (error) {
    if (!(error instanceof ClientError && error.status === Status.unimplemented)) throw error;
    const lists = await listUsers(source, options);
    return { setup: digest(lists), users: lists.includes("root") ? digest(lists) : UsersState.off };
  }
}

/** Returns a checksum of the settings of the cluster. etcd has none, and a failure must not hold up a snapshot. */
export const readSettings = ({ client, target }: Source, options: RequestOptions): Promise<string | undefined> =>
  client.membership.getSettings(options).then(
    (settings) => target.marks.ofSettings(settings),
    () => undefined,
  );

export class UserChecks {
  readonly #read: () => Promise<string>;
  /** Each answer was asked for after its `revision` had arrived. The oldest first. */
  #answers: { readonly revision: number; readonly users: string }[] = [];
  #wanted = 0;
  #answered = 0;
  #isOff = false;
  #asking: Promise<void> | undefined;

  /** @param read returns `users` of `Recorded`. */
  constructor(read: () => Promise<string>) {
    this.#read = read;
  }

  /** Without authentication, one question for each segment is enough. */
  onReceived(revision: number): void {
    if (!this.#isOff) this.#ask(revision);
  }

  /** A cluster without authentication that no longer answers has had no logins to take away. */
  get #withoutAnswer(): string {
    return this.#isOff ? UsersState.off : UsersState.unknown;
  }

  #ask(revision: number): void {
    this.#wanted = Math.max(this.#wanted, revision);
    if (this.#asking === undefined && this.#answered < this.#wanted) this.#asking = this.#askAll();
  }

  /** Never rejects. */
  async #askAll(): Promise<void> {
    while (this.#answered < this.#wanted) {
      const revision = this.#wanted;
      const startedMs = performance.now();
      const users = await this.#read().catch((error: unknown) =>
        isTemporary(error) ? this.#withoutAnswer : UsersState.unknown,
      );
      this.#isOff = users === UsersState.off;
      if (this.#answers.at(-1)?.users === users) this.#answers.pop();
      this.#answers.push({ revision, users });
      this.#answered = revision;
      const cooldownMs = Math.min(Math.max(pauseMs.min, 3 * (performance.now() - startedMs)), pauseMs.max);
      if (!this.#isOff) await sleep(cooldownMs);
    }
    this.#asking = undefined;
  }

  /** Returns the revisions with their `users`. Later calls must not have earlier revisions. */
  async stamp(revisions: readonly Recorded[]): Promise<Recorded[]> {
    const last = revisions.at(-1)?.revision ?? 0;
    this.#answers = this.#answers.filter(({ revision }) => revision >= (revisions[0]?.revision ?? 0));
    this.#ask(last);
    for (let waitedMs = 0; this.#answered < last && waitedMs < waitMsMax; waitedMs += pollMs) await sleep(pollMs);
    return revisions.map((one) => ({
      ...one,
      users: this.#answers.find(({ revision }) => revision >= one.revision)?.users ?? this.#withoutAnswer,
    }));
  }
}
