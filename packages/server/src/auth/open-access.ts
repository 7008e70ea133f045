/**
 * Ends the access of calls that stay open, when it is taken away.
 *
 * A call is admitted once. Suppose that ann watches `shop/` at m2, root deletes ann at m1, and then writes a secret to
 * `shop/`. Without a second check, m2 would send that secret to ann.
 *
 * Each member applies the deletion before the write. So a call that sends new values compares `version` before each
 * message, and is checked again if that has changed. A sweep checks the calls that send nothing just now. The price is
 * that a watch which lags also loses the events from before the change.
 */
import { KvError } from "@quorate/api";
import type { Steps } from "@quorate/base";
import type { Member } from "@quorate/member";
import type { AuthStore, Denial, Requester } from "@quorate/state";
import type { CallCredentials, Users } from "./users.ts";

const sweepMs = 100;

export type AccessCheck = (auth: AuthStore, who: Requester) => Denial;

/** The access of one open call. */
export interface AccessGuard {
  /** Returns false if the access has ended. The call then has its error. */
  readonly holds: () => boolean;
  /** Call this when the call has ended. Idempotent. */
  release(): void;
}

export class OpenAccess {
  readonly #member: Pick<Member, "clock" | "scheduler">;
  readonly #users: Users;
  readonly #onFailure: (error: unknown) => void;
  readonly #reviews: Set<() => Steps<void>> = new Set();
  #sweptVersion = 0;
  #isSweepDue = false;

  constructor(member: Pick<Member, "clock" | "scheduler">, users: Users, onFailure: (error: unknown) => void) {
    this.#member = member;
    this.#users = users;
    this.#onFailure = onFailure;
  }

  /** Changes whenever a call may have lost access. `auth enable` alone does not raise the revision. */
  get version(): number {
    const { auth } = this.#users;
    return auth.isEnabled ? auth.revision : 0;
  }

  /** Returns a function that judges the user of an admitted call by the users and roles of that later moment. */
  judgeOf(call: CallCredentials): (check: AccessCheck) => Denial {
    const find = this.#users.lasting(call);
    let who = find();
    let foundAt = this.version;
    return (check) => {
      if (foundAt !== this.version) [who, foundAt] = [find(), this.version];
      return who === undefined ? "invalidAuthToken" : check(this.#users.auth, who);
    };
  }

  /** Runs `review` soon after each change of `version`, until the returned function is called. */
  follow(reconcile: () => Steps<void>): () => void {
    this.#reviews.add(reconcile);
    this.#sweepLater();
    return () => void this.#reviews.delete(reconcile);
  }

  /** Calls `end` once, when `check` no longer permits an admitted call. */
  guard(call: CallCredentials, check: AccessCheck, end: (error: KvError) => void): AccessGuard {
    const judge = this.judgeOf(call);
    let denial: Denial;
    const holds = (): boolean => {
      if (denial !== undefined) return false;
      denial = judge(check);
      if (denial === undefined) return true;
      release();
      end(new KvError(denial));
      return false;
    };
    const release = this.follow(function* () {
      holds();
      yield;
    });
    return { holds, release };
  }

  #sweepLater(): void {
    if (this.#isSweepDue) return;
    this.#isSweepDue = true;
    this.#member.clock.startTimer(sweepMs, () => {
      const again = (): void => {
        this.#isSweepDue = false;
        if (this.#reviews.size > 0) this.#sweepLater();
      };
      if (this.#sweptVersion === this.version) return again();
      this.#sweptVersion = this.version;
      this.#member.scheduler.clients.run(this.#sweep()).then(again, this.#onFailure);
    });
  }

  *#sweep(): Steps<void> {
    for (const reconcile of this.#reviews) yield* reconcile();
  }
}
