import type { Option } from "../pflag.ts";
import type { UtlCommand } from "./context.ts";

const options: readonly Option[] = [
  {
    name: "cluster",
    kind: "string",
    fallback: "",
    help: "All members of the new cluster, as name=peer-URL,… Without --name, prints the command for each machine",
  },
  { name: "name", kind: "string", fallback: "default", help: "Name of the member to restore" },
  { name: "data-dir", kind: "string", fallback: "", help: "New data directory of the member; default: <name>.etcd" },
  {
    name: "wal-dir",
    kind: "string",
    fallback: "",
    help: "New directory of the write-ahead log; default: in --data-dir",
  },
  {
    name: "initial-cluster",
    kind: "string",
    fallback: "default=http://localhost:2380",
    help: "All members of the new cluster (as in etcdutl)",
  },
  {
    name: "initial-cluster-token",
    kind: "string",
    fallback: "",
    help: 'Token of the new cluster; default: made from the backup with --cluster, otherwise "etcd-cluster"',
    isExact: true,
  },
  {
    name: "initial-advertise-peer-urls",
    kind: "string",
    fallback: "http://localhost:2380",
    help: "Peer URLs of this member (as in etcdutl)",
  },
  {
    name: "skip-hash-check",
    kind: "bool",
    fallback: "false",
    help: "Accept a backup without a valid SHA-256, for example a copied database file",
  },
  {
    name: "bump-revision",
    kind: "uint",
    fallback: "0",
    help: "Number to add to the revision; 0 keeps it, as etcd does. Default: up to a revision taken from the clock, or 1000000000 for one of several members",
  },
  {
    name: "mark-compacted",
    kind: "bool",
    fallback: "false",
    help: "Mark the new revision as compacted, and not only the older ones; required with --bump-revision, except with --cluster",
  },
  {
    name: "initial-memory-map-size",
    kind: "uint",
    fallback: "10737418240",
    help: "Accepted for scripts that use etcdutl; Quorate does not map the database into memory",
  },
];

export const restoreCommands: readonly UtlCommand[] = [
  {
    path: ["snapshot", "restore"],
    usage: "<filename>",
    help: "Makes new data directories from a snapshot",
    options,
    // The other commands start faster without the code of the server.
    run: async (c) => await (await import("./restore.ts")).runRestore(c),
  },
];
