// An entry of its own, so that a member with etcd's flags does not load it.
export { withWholePeers } from "./contacts.ts";
export { type OpenedBackup, openInitBackup } from "./init-backup.ts";
export { startLine } from "./start-line.ts";
export { openToolPorts, type PeerAccess } from "./tool-ports.ts";
export { givenUpHosts } from "./given-up-hosts.ts";
export { settingsInFile } from "./file-settings.ts";
