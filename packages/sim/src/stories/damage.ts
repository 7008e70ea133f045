/** Steps that damage the log or the database of killed members. */
import type { RestorePorts } from "@quorate/datadir";
import { decodeEntry } from "@quorate/raft";
import { readRecords, RecordType, type WalRecord } from "@quorate/wal";
import type { Judge } from "./judge.ts";
import { type StoryMachine, newPast } from "./machine.ts";
import type { Site } from "./site.ts";
import type { DamageKind } from "./story.ts";
import { paths, readFile, toolOn, writeFile } from "./tools.ts";

function entriesOf({ disk }: RestorePorts): WalRecord[] {
  const records: WalRecord[] = [];
  readRecords(disk, paths.wal, (record) => record.type === RecordType.entry && records.push(record));
  return records;
}

/** A member that got a snapshot, or was restored, needs its database. */
function hasWholeLog(tool: RestorePorts, machine: StoryMachine): boolean {
  const indexes = new Set(entriesOf(tool).map(({ data }) => decodeEntry(data).index));
  const origin = machine.member?.stateMachine.extension.lineage.spans[0]?.mark;
  return origin === 0 && indexes.size === machine.member?.raftStatus().lastIndex;
}

/** @param applied an entry that the database contains. */
function spoil(kind: DamageKind, tool: RestorePorts, applied: WalRecord | undefined): void {
  if (kind === "lose-log") return tool.disk.removeTree(paths.wal);
  if (kind === "lose-database") return tool.disk.remove(paths.database);
  if (kind === "damage-database") return writeFile(tool, paths.database, readFile(tool, paths.database).fill(0xa5));
  if (applied === undefined) return;
  const { file, offset } = applied;
  const bytes = readFile(tool, file);
  writeFile(tool, file, kind === "cut-log" ? bytes.fill(0, offset) : bytes.fill(0xa5, offset, offset + 16));
}

/**
 * Lets the databases store all writes, and then damages the machines. Where the end of the log survives, one more write
 * comes first, so that the log has more than the database. Returns false if a machine has no files to damage.
 */
export async function damage(
  kind: DamageKind,
  site: Site,
  judge: Judge,
  machines: readonly StoryMachine[],
): Promise<boolean> {
  await site.settle();
  await judge.write();
  await site.commitDatabases();
  if (!machines.every(({ isUp }) => isUp)) return false;
  const victims = machines.map((machine) => {
    const tool = toolOn(site, machine);
    const applied = entriesOf(tool).findLast(({ data }) => decodeEntry(data).index < (machine.member?.committed ?? 0));
    return { machine, tool, applied };
  });
  if (kind !== "cut-log" && kind !== "lose-log") await judge.write();
  for (const { machine, tool, applied } of victims) {
    const yieldsAll = !kind.endsWith("database") || hasWholeLog(tool, machine);
    machine.turnOff();
    spoil(kind, tool, applied);
    machine.past = newPast("damaged", yieldsAll ? machine.past.writes : []);
  }
  return true;
}
