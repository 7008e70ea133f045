/**
 * systemd takes a comment at the end of a line as a part of the value. A member with `ETCD_DATA_DIR=/data # SSD` would
 * not find its data, and would start empty in a new directory. After a quoted value, systemd drops the space before `#`.
 */
import { quoteSetting } from "@quorate/base";
import type { FindMember } from "./etcd-location.ts";
import type { FlagProblem } from "./outcome.ts";
import type { FlagValues } from "./values.ts";

/** Refuses such a directory, unless a member has run there. That member would lose its data without the comment. */
export function commentsInPaths(values: FlagValues, find: FindMember): FlagProblem[] {
  const dataDir = values.dataDir || `${values.name}.etcd`;
  const walDir = values.walDir;
  const commented = Object.entries({ "--data-dir": dataDir, "--wal-dir": walDir }).filter(([, path]) =>
    /\s#|#\s/.test(path),
  );
  if (commented.length === 0 || find({ dataDir, walDir }) !== undefined) return [];
  return commented.map(([flag, path]) => ({
    stage: "verify",
    flag,
    message: `${flag} ${quoteSetting(path)} ends with a comment, which would be a part of the path; put the comment on a line of its own`,
  }));
}
