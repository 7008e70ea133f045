// An entry of its own, so that a member that does not join loads no client.
export { listenAsAdvertised } from "./addresses.ts";
export { joiningOf } from "./join-line.ts";
export { type JoinWish, tlsOf } from "./joiner.ts";
