// An entry of its own, so that a member with etcd's flags does not load it.
export { evictedHosts } from "./evicted-hosts.ts";
export { settingsInFile } from "./file-settings.ts";
export { type OpenedBackup, openInitBackup } from "./init-backup.ts";
export { startLauncher } from "./quorate-start.ts";
export { withWholePeers } from "./seed-peers.ts";
export { openToolPorts, type PeerAccess } from "./tool-ports.ts";
