/**
 * Keeps a member with its data after a migration. etcd reads some settings literally: quotation marks and a carriage
 * return are part of a path, and a variable with a stray character in its name is ignored. A member that has run with
 * such a setting has its data there, and would start empty in the directory that the setting means to Quorate.
 */
import { quoteSetting } from "@quorate/base";
import { NodeDisk, realPath } from "@quorate/platform";
import { FlagFailure, type Notice } from "./outcome.ts";
import type { FlagValues } from "./values.ts";

/** The directories of a member. An empty `walDir` means the default. */
export interface Location {
  readonly dataDir: string;
  readonly walDir: string;
}

/** Returns a text that is equal for all paths to the same member. Undefined if no member has its data there. */
export type FindMember = (location: Location) => string | undefined;

export const findMember: FindMember = ({ dataDir, walDir }) => {
  try {
    const paths = [realPath(`${dataDir}/member`), realPath(walDir || `${dataDir}/member/wal`)] as const;
    return new NodeDisk().list(paths[1]).some((name) => name.endsWith(".wal")) ? paths.join("\0") : undefined;
  } catch {
    // No member can have run in a directory that is missing or that this process may not read.
    return undefined;
  }
};

/** Returns the location for each combination of the given readings of the settings. */
function locationsOf(readings: (name: "name" | "data-dir" | "wal-dir") => readonly string[]): Location[] {
  const dataDirs = readings("data-dir").flatMap((dir) => dir || readings("name").map((name) => `${name}.etcd`));
  return dataDirs.flatMap((dataDir) => readings("wal-dir").map((walDir) => ({ dataDir, walDir })));
}

function shown({ dataDir, walDir }: Location): string {
  return quoteSetting(dataDir) + (walDir === "" ? "" : ` with the WAL in ${quoteSetting(walDir)}`);
}

/**
 * Sets `--data-dir` and `--wal-dir` to the directories of another reading, if only they contain a member.
 *
 * @throws FlagFailure if both locations contain a member.
 */
export function keepEtcdLocation(values: FlagValues, find: FindMember): Notice[] {
  const [meant] = locationsOf((name) => [values.get(name)]) as [Location];
  const inMeant = find(meant);
  const other = locationsOf((name) => values.etcdReadings.get(name) ?? [name === "name" ? "default" : ""]).find(
    (location) => ![undefined, inMeant].includes(find(location)),
  );
  if (other === undefined) return [];
  const cause = `the settings mean the data directory ${shown(meant)}, but another reading of them, as by etcd, leads to ${shown(other)}`;
  if (inMeant !== undefined) {
    const message = `${cause}, and both contain a member; move away the one that you do not need`;
    throw new FlagFailure({ stage: "verify", flag: "--data-dir", message });
  }
  values.put("data-dir", other.dataDir);
  values.put("wal-dir", other.walDir);
  const message = `${cause}; the member keeps using its data there; to end this warning, stop the member and move the data`;
  return [{ level: "warn", message, fields: { "data-dir": other.dataDir } }];
}
