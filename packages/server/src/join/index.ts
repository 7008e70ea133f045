// An entry of its own, so that a member that does not join loads no client.
export { completeFlags, listenAsAdvertised, localAddressTo } from "./addresses.ts";
export { ClusterJoiner, type JoinWish, tlsOf } from "./joiner.ts";
