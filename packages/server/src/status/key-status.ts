import type { KeyStatus } from "@quorate/api";
import type { Member } from "@quorate/member";
import type { KeyRing } from "@quorate/platform/cluster-key";
import type { AuthStore, Requester } from "@quorate/state";

/** In a certificate, `app:secret` may have the password of a user, but `system:node:a` is only a name. */
export function shownUser({ users }: AuthStore, user: string): string {
  const [name = ""] = user.split(":");
  return users.get(user) === undefined && users.get(name) !== undefined ? `${name}:***` : user;
}

/** Returns what doctor needs to know about the cluster key. Only root learns who has connected. */
export function keyStatus(ring: KeyRing, { stateMachine: { auth } }: Member, who: Requester): KeyStatus {
  const generations = ring
    .generations()
    .map(({ number, fingerprint, signs, clients }) => ({ number, fingerprint, signs, clients }));
  const forAll = {
    revocations: ring.revocations(),
    isAuthEnabled: auth.isEnabled,
    generations,
    isFileRefused: ring.isFileRefused,
    crossCertificates: ring.crossCertificates.count,
    crossCertificatesMax: ring.crossCertificates.max,
  };
  if (auth.checkAdmin(who) !== undefined) return { ...forAll, uses: [], watchedMs: 0 };
  const isRoot = (user: string): boolean => user === "root" || auth.users.get(user)?.roles.includes("root") === true;
  const uses = ring
    .generations()
    .flatMap(({ fingerprint, uses }) =>
      uses.map((use) => ({ ...use, user: shownUser(auth, use.user), fingerprint, isRoot: isRoot(use.user) })),
    );
  return { ...forAll, uses, watchedMs: ring.watchedMs };
}
