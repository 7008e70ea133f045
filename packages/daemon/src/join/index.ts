// An entry of its own, so that a member that does not join loads no client.
export { type ClusterJoinRequest, tlsOf } from "./joiner.ts";
export { joinLauncher } from "./quorate-join.ts";
