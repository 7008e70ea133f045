// An entry of its own, so that a member that does not join loads no client.
export { listenAsAdvertised } from "../network/url-defaults.ts";
export { joinHooks } from "./quorate-join.ts";
export { type ClusterJoinRequest, tlsOf } from "./joiner.ts";
