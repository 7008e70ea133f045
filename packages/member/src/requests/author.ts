import type { Requester } from "@quorate/state";
import type { WriteCaller } from "./caller.ts";

/** The origin of a write. Only the member that received the write knows it, because log entries do not contain it. */
export interface Author {
  /** `member`: the member wrote by itself, for example to delete the key of a cancelled lock call. */
  readonly kind: "client" | "lease-expiry" | "member";
  /** Empty without authentication. */
  readonly user: string;
  /** The common name of the verified certificate of the connection, or empty. */
  readonly certificate: string;
  /** The IP address of the connection. Empty for a Unix socket. */
  readonly address: string;
  /** Equal authors have equal keys. */
  readonly key: string;
}

/** A user, and the author and the call if a client has made the request. */
export type Proposer = Requester & { readonly author?: Author; readonly caller?: WriteCaller };

export function newAuthor(kind: Author["kind"], user = "", certificate = "", address = ""): Author {
  return { kind, user, certificate, address, key: JSON.stringify([kind, user, certificate, address]) };
}
