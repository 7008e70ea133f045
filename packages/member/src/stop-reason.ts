import type { MemberId } from "@quorate/base";
import type { Handshake } from "./peer-rpc/handshake.ts";
import type { RecoverySettings } from "./options.ts";

/** Why a process starts a member again. */
export type RestartCause =
  /** The cluster has removed the member of `quorate start`. The machine waits until it is added again. */
  | { readonly kind: "removed" }
  /** The cluster has removed the member of `quorate join`, and waits for this machine again. */
  | { readonly kind: "added-again"; readonly removedId: MemberId }
  /** `--rejoin` has marked a directory without writes of clients, which the next start discards. */
  | { readonly kind: "discarded" }
  /** The member has stopped serving for another branch. The restart closes the connections of its clients. */
  | { readonly kind: "stopped-serving" }
  /** The member has stopped to join the branch at `urls`. `handshake` is its last one. */
  | { readonly kind: "leaving-branch"; readonly handshake: Handshake; readonly urls: readonly string[] }
  /** `quorate recover` trusts the copy of this member. With `recovery`, the cluster continues from it. */
  | { readonly kind: "recovery"; readonly recovery: RecoverySettings | undefined }
  /** The name, the address, a mount or the files of the machine have changed. */
  | { readonly kind: "machine-changed" };

/** Why a member stops for another disk or timeline. */
export type SelfStop =
  /** `isFinal`: the member was removed, so a service manager must not start it again. */
  | { readonly kind: "conflict"; readonly message: string; readonly isFinal: boolean }
  | { readonly kind: "restart"; readonly cause: RestartCause };

/** Why a member stopped by itself. */
export type MemberStopReason =
  /** `known`: the remaining members have confirmed that they know about the removal. */
  | { readonly kind: "removed"; readonly known: boolean }
  | { readonly kind: "fatal"; readonly error: unknown }
  | SelfStop;
