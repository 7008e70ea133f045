import { define, type FlagDefinition } from "./definition.ts";
import { memberFlags } from "./table-member.ts";
import { olderFlags } from "./table-older.ts";
import { ownFlags } from "./table-own.ts";
import { serviceFlags } from "./table-service.ts";

/** Flags that select what the program does. */
const commandFlags: readonly FlagDefinition[] = define("Member", [
  [
    "config-file",
    "string",
    "",
    "Read the configuration from this file. All other flags and environment variables are then ignored, except those for safe membership.",
  ],
  ["version", "bool", "false", "Print the version and exit."],
]);

/** All flags of the server, in the order of the help text. */
export const serverFlags: readonly FlagDefinition[] = [
  ...memberFlags,
  ...ownFlags,
  ...commandFlags,
  ...serviceFlags,
  ...olderFlags,
];

/** Settings that only the configuration file has, as in etcd. */
export const fileSettings: readonly FlagDefinition[] = define("Security", [
  ["client-cert-allowed-cn", "strings", "", "Common names. The certificate of a client must have one of them."],
]);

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
