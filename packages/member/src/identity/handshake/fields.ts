import type { Branch } from "../../peer-rpc/branch.ts";
import type { Handshake } from "../../peer-rpc/handshake.ts";

/**
 * A handshake with only these fields. A name may also be that of a field in `branch`. A rule declares its arguments with
 * this type, so the compiler checks that it reads nothing else.
 */
export type HandshakeFields<Name extends Exclude<keyof Handshake, "branch"> | keyof Branch> = Pick<
  Handshake,
  Name & keyof Handshake
> & {
  readonly branch: Pick<Branch, Name & keyof Branch>;
};

/** The fields that `isEmpty` reads. */
export type EmptyFields = "lastTerm" | "hasWrites";
