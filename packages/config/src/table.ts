import { define, type FlagDefinition, type RowsOfTable } from "./definition.ts";
import { memberFlagTable } from "./table-member.ts";
import { olderFlags, type olderTable } from "./table-older.ts";
import { ownFlags, type ownTable } from "./table-own.ts";
import { serviceTable } from "./table-service.ts";

/** Flags that select what the program does. */
const commandTable = {
  Member: [
    [
      "config-file",
      "string",
      "",
      "Read the configuration from this file. All other flags and environment variables are then ignored, except those for safe membership.",
    ],
    ["version", "bool", "false", "Print the version and exit."],
  ],
} as const;

/** All flags of the server, in the order of the help text. */
export const serverFlags: readonly FlagDefinition[] = [
  ...define(memberFlagTable),
  ...ownFlags,
  ...define(commandTable),
  ...define(serviceTable),
  ...olderFlags,
];

/** Settings that only the configuration file has, as in etcd. */
const fileTable = {
  Security: [
    ["client-cert-allowed-cn", "strings", "", "Common names. The certificate of a client must have one of them."],
  ],
} as const;

export const fileSettings: readonly FlagDefinition[] = define(fileTable);

/** The declarations of the flags that the code can read by name. */
export type ServerFlagRow = RowsOfTable<
  | typeof memberFlagTable
  | typeof ownTable
  | typeof commandTable
  | typeof serviceTable
  | typeof olderTable
  | typeof fileTable
>;

export type ServerFlagName = ServerFlagRow[0];

const byName: ReadonlyMap<string, FlagDefinition> = new Map(serverFlags.map((flag) => [flag.name, flag]));

export function findFlag(name: string): FlagDefinition | undefined {
  return byName.get(name);
}

/** Like `findFlag`, but also finds the settings that only the configuration file has. */
export function findSetting(name: string): FlagDefinition | undefined {
  return findFlag(name) ?? fileSettings.find((setting) => setting.name === name);
}

/** Returns the variable of a flag: `ETCD_DATA_DIR` for `--data-dir`, `QUORATE_ZONE` for `--zone`. */
export function variableOf(flag: string): string {
  const prefix = ownFlags.some(({ name }) => name === flag) ? "QUORATE" : "ETCD";
  return `${prefix}_${flag.toUpperCase().replaceAll("-", "_")}`;
}
