/** What a restore tells the operator. */
import { type AlarmMember, AlarmType, type Setting, shellWord } from "@quorate/api";
import { CorruptError, DiskError, escapeControls, hexId, plural } from "@quorate/base";
import { type BackupContent, BootError, changedSettings, type NewCluster, RestoreError } from "@quorate/datadir";
import { ValueError } from "@quorate/config";
import { CommandError, Exit } from "../io.ts";
import { diskText } from "../system-words.ts";

/** One restore, as the operator described it. */
export interface RestoreDescription {
  readonly backupPath: string;
  readonly cluster: NewCluster;
  /** Names of the members in the order of the description. */
  readonly names: readonly string[];
  /** The text of `--cluster`. */
  readonly clusterText: string;
  readonly token: string;
  /** Number that is added to the revision. */
  readonly bump: number;
  /** More options that all members need, quoted for a shell. */
  readonly options: readonly string[];
}

function alarmLines(alarms: readonly AlarmMember[]): string[] {
  const lines: string[] = [];
  if (alarms.some(({ alarm }) => alarm === AlarmType.NOSPACE)) {
    lines.push(
      "Alarms     The backup has a NOSPACE alarm. The restore removes it; a member raises it again if its database " +
        "exceeds --quota-backend-bytes.",
    );
  }
  if (alarms.some(({ alarm }) => alarm === AlarmType.CORRUPT)) {
    lines.push(
      "Alarms     The backup has a CORRUPT alarm: its members held different data. The alarm stays, so all writes are " +
        "refused. Check the data, then run 'quoratectl alarm disarm'.",
    );
  }
  return lines.length === 0 ? ["Alarms     The backup has none."] : lines;
}

/**
 * Says what the new cluster does with the content of the backup.
 *
 * @param settings those that differ from the defaults.
 */
export function contentLines(
  content: BackupContent,
  bump: number,
  settings: readonly Setting[] = changedSettings(content.settingRows),
): string[] {
  const kept = settings.map(({ name, value }) => shellWord(escapeControls(`${name}=${value}`))).join(" ");
  const { revision, leases, alarms } = content;
  const next = revision + bump;
  return [
    bump === 0
      ? `Revisions  The cluster continues at ${revision}. Clients that have seen newer revisions will see them go backwards.`
      : `Revisions  The restored revision is ${revision}, and the cluster continues at ${next}. Older revisions count as compacted, so ` +
        "watchers learn that they must read again.",
    leases === 0
      ? "Leases     The backup has none."
      : `Leases     ${leases} ${plural(leases, "lease starts", "leases start")} again with the full time to live. Those that no client renews expire with ` +
        "their keys.",
    ...alarmLines(alarms),
    ...(content.usesAuthentication
      ? ["Users      Authentication is enabled, with the users and passwords of the backup. All clients log in again."]
      : []),
    ...(kept === "" ? [] : [`Settings   The cluster keeps ${kept}. \`quoratectl cluster set\` changes them.`]),
  ];
}

/** Lists the IDs of the new cluster. */
export function clusterLines({ cluster, names, token }: RestoreDescription): string[] {
  const members = [...cluster.members].sort((a, b) => names.indexOf(a.name) - names.indexOf(b.name));
  return [
    `Cluster    ${hexId(cluster.clusterId)}  (token ${token})`,
    ...members.map(({ id, name, peerUrls }) => `Member     ${hexId(id)}  ${name}  ${peerUrls.join(",")}`),
  ];
}

/** Returns the command that restores one member. */
export function restoreCommand(description: RestoreDescription, name: string): string {
  const { backupPath, clusterText, token, bump, options } = description;
  const words = ["quorateutl", "snapshot", "restore", backupPath, "--cluster", clusterText];
  const own = [...words, "--initial-cluster-token", token, "--bump-revision", String(bump), "--name", name];
  return [...own.map(shellWord), ...options].join(" ");
}

/** Converts the expected errors of a restore to a `CommandError`. */
export function toRestoreError(error: unknown): unknown {
  if (error instanceof RestoreError && error.checksum === "wrong") {
    return new CommandError(Exit.error, error.message, "The backup is incomplete or damaged. Nothing was written.");
  }
  if (error instanceof RestoreError && error.checksum === "missing") {
    const causes =
      "The backup is incomplete, was changed by a transfer as text, or is a copy of a member's database file.";
    return new CommandError(Exit.error, error.message, `${causes} Only for such a copy, add --skip-hash-check.`);
  }
  const expected = [RestoreError, BootError, CorruptError, ValueError].some((kind) => error instanceof kind);
  if (expected) return new CommandError(Exit.error, (error as Error).message);
  return error instanceof DiskError ? new CommandError(Exit.error, diskText(error)) : error;
}
