export { completeNames, searchSrv } from "./direct.ts";
export { isFixedHost } from "./fixed-host.ts";
export { HostLookups, hostLookups, type SocketLookup } from "./host-lookups.ts";
export { toBindOptions } from "./listen.ts";
