export { searchSrv } from "./direct.ts";
export { HostLookups, hostLookups, type SocketLookup } from "./host-lookups.ts";
