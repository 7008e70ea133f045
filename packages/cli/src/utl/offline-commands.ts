/** The commands `doctor`, `salvage`, `hashkv`, `defrag` and `migrate`. Their work is in other files, so that other commands start faster. */
import { withPipedArgument, withPipedFlag } from "../piped-database.ts";
import { defineCommand } from "../tool.ts";
import type { UtlCommand } from "./context.ts";
import { dataDirOption, doctorOptions, hashOptions, migrateOptions, salvageOptions } from "./flags.ts";

export const offlineCommands: readonly UtlCommand[] = [
  defineCommand({
    path: ["doctor"],
    usage: "<data-dir>...",
    help: "Checks and compares the directories of stopped members, and tells which one holds the most; changes nothing",
    options: doctorOptions,
    run: async (c) => await (await import("./doctor.ts")).runDoctor(c),
  }),
  withPipedFlag(
    "database",
    defineCommand({
      path: ["salvage"],
      usage: "<new-backup>",
      help: "Makes a backup from the database and the WAL of a member that cannot start; changes neither",
      options: salvageOptions,
      run: async (c) => await (await import("./offline.ts")).runSalvage(c),
    }),
  ),
  withPipedArgument(
    defineCommand({
      path: ["hashkv"],
      usage: "<filename>",
      help: "Prints the hash of all keys in a database or a snapshot, without changing it",
      options: hashOptions,
      run: async (c) => await (await import("./offline.ts")).runHashKv(c),
    }),
  ),
  defineCommand({
    path: ["defrag"],
    usage: "",
    argumentsMax: 0,
    help: "Defragments the database of a stopped member",
    options: [dataDirOption],
    run: async (c) => await (await import("./offline.ts")).runDefrag(c),
  }),
  defineCommand({
    path: ["migrate"],
    usage: "",
    argumentsMax: 0,
    help: "Converts the database of a stopped member for another version of etcd",
    options: [dataDirOption, ...migrateOptions],
    run: async (c) => await (await import("./offline.ts")).runMigrate(c),
  }),
];
