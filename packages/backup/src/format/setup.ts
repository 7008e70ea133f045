/**
 * The *setup* in the name of a snapshot stands for all that no event brings. The agent saves a snapshot when it changes.
 *
 * ```
 * setup, in hexadecimal digits   | users, roles and public keys: 10 | settings of the cluster: 6 |
 * ```
 *
 * Without settings, as with etcd, the digest of the users fills all digits. A change of the settings never counts as one
 * of the users, which could make a restore refuse.
 */
import { digestOf } from "./names.ts";

const digits = { users: 10, settings: 6 } as const;

export interface AuthState {
  /** It rises with each change of users or roles, but not with `auth enable`. */
  readonly authRevision: number;
  readonly enabled: boolean;
}

/** Returns a setup without settings. @param users the state of authentication, or the lists of etcd 3.4. */
export function setupDigest(users: AuthState | unknown[], recipients: readonly string[]): string {
  const facts = Array.isArray(users) ? users : `${users.enabled} ${users.authRevision}`;
  return digestOf(JSON.stringify([facts, recipients.toSorted()]));
}

/** @param settings from `Marks.ofSettings`, or undefined if the cluster has not told them. */
export const withSettings = (setup: string, settings: string | undefined): string =>
  settings === undefined ? setup : setup.slice(0, digits.users) + settings.slice(0, digits.settings);

export const haveSameUsers = (a: string, b: string): boolean => a.slice(0, digits.users) === b.slice(0, digits.users);
