/** The commands `doctor`, `salvage`, `hashkv`, `defrag` and `migrate`. Their work is in other files, so that other commands start faster. */
import type { Option } from "../pflag.ts";
import { withPipedArgument, withPipedFlag } from "../piped-database.ts";
import type { UtlCommand } from "./context.ts";

const dataDir: Option = {
  name: "data-dir",
  kind: "string",
  fallback: "",
  required: true,
  // Keep spaces and quotation marks. A member may have run with them, and a cleaned path would be another directory.
  isExact: true,
  help: "Data directory of a stopped member",
};

export const offlineCommands: readonly UtlCommand[] = [
  {
    path: ["doctor"],
    usage: "<data-dir>...",
    help: "Checks and compares the directories of stopped members, and tells which one holds the most; changes nothing",
    options: [{ name: "wal-dir", kind: "string", fallback: "", help: "Separate directory of the WAL" }],
    run: async (c) => await (await import("./doctor.ts")).runDoctor(c),
  },
  withPipedFlag("database", {
    path: ["salvage"],
    usage: "<new-backup>",
    help: "Makes a backup from the database and the WAL of a member that cannot start; changes neither",
    options: [
      {
        name: "database",
        kind: "string",
        fallback: "",
        help: "Database of a stopped member, or a backup; default: an empty store",
      },
      {
        name: "wal-dir",
        kind: "string",
        fallback: "",
        help: "Directory of a WAL that continues it; the WAL may be damaged",
      },
    ],
    run: async (c) => await (await import("./offline.ts")).runSalvage(c),
  }),
  withPipedArgument({
    path: ["hashkv"],
    usage: "<filename>",
    help: "Prints the hash of all keys in a database or a snapshot, without changing it",
    options: [{ name: "rev", kind: "int", fallback: "0", help: "Newest revision to hash; 0: the newest in the file" }],
    run: async (c) => await (await import("./offline.ts")).runHashKv(c),
  }),
  {
    path: ["defrag"],
    usage: "",
    help: "Defragments the database of a stopped member",
    options: [dataDir],
    run: async (c) => await (await import("./offline.ts")).runDefrag(c),
  },
  {
    path: ["migrate"],
    usage: "",
    help: "Converts the database of a stopped member for another version of etcd",
    options: [
      dataDir,
      {
        name: "target-version",
        kind: "string",
        fallback: "",
        required: true,
        help: "Version that will use the data directory, as X.Y; at least 3.5",
      },
      {
        name: "force",
        kind: "bool",
        fallback: "false",
        help: "Change the version although a check failed. The older version may refuse the data",
      },
    ],
    run: async (c) => await (await import("./offline.ts")).runMigrate(c),
  },
];
