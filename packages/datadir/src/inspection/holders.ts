/** Turns the inspections of stopped directories into the facts for `remedyFor`. */
import { compareLogs, type DataCopy, type HolderCondition, type LogEnd } from "@quorate/api";
import { hexId, type MemberId, parseHexId, toMemberId } from "@quorate/base";
import { supersedes } from "../files/identity-file.ts";
import { forkOf } from "./forks.ts";
import { type DirectoryInspection, isUnreadable, partsOf } from "./inspection.ts";
import { reachOf } from "./log-facts.ts";

export interface DirectoryHolder<Directory> extends DataCopy {
  readonly directory: Directory;
  /** The directories whose database and log together yield `last`. One of the two may be enough. */
  readonly sources: { readonly database: Directory | undefined; readonly log: Directory | undefined };
}

const nothing: LogEnd = { term: 0, index: 0 };

export function memberIdOfDirectory(one: DirectoryInspection): MemberId | undefined {
  const { log, database } = partsOf(one);
  const disks = [...(database?.extension?.disks ?? [])];
  return log?.memberId ?? disks.find(([, disk]) => disk !== undefined && disk.name === one.identity?.disk.name)?.[0];
}

/** A directory from before a fork fits both branches. It joins the branch with the newer log. */
function timelinesOf<Directory extends DirectoryInspection>(directories: readonly Directory[]): Directory[][] {
  const endOf = (one: Directory): LogEnd => partsOf(one).log?.last ?? partsOf(one).database ?? nothing;
  const timelines: Directory[][] = [];
  for (const one of directories.toSorted((a, b) => compareLogs(endOf(b), endOf(a)))) {
    const own = timelines.find((others) => others.every((other) => forkOf(partsOf(one), partsOf(other)) === undefined));
    if (own === undefined) timelines.push([one]);
    else own.push(one);
  }
  return timelines;
}

/** A log continues its own database, an empty one, or that of another directory of its timeline. */
function yieldOf<Directory extends DirectoryInspection>(
  one: Directory,
  timeline: readonly Directory[],
): Pick<DirectoryHolder<Directory>, "last" | "sources"> {
  if (one.remains === undefined && !isUnreadable(one.log))
    return { last: one.log.last, sources: { database: one, log: one } };
  const { log } = partsOf(one);
  const ways = [one, undefined, ...timeline].flatMap((source) => {
    const { term, index } = (source && partsOf(source).database) ?? nothing;
    const last = log === undefined ? { term, index } : reachOf(log, { term, index });
    const sources = { database: index > 0 ? source : undefined, log: last.index > index ? one : undefined };
    return source === one || sources.log !== undefined ? [{ last, sources }] : [];
  });
  return ways.reduce((best, way) => (way.last.index > best.last.index ? way : best));
}

function conditionOf(
  one: DirectoryInspection,
  id: MemberId,
  timeline: readonly DirectoryInspection[],
): HolderCondition {
  const databases = timeline.map((other) => partsOf(other).database);
  if (one.isEnded === true || databases.some((database) => database?.removed.includes(id))) return "removed";
  if (one.identity === undefined)
    return partsOf(one).database?.extension?.disks.get(id) === undefined ? "intact" : "copy";
  const { disk, copy, loss } = one.identity;
  const published = databases.flatMap((database) => database?.extension?.disks.get(id) ?? []);
  const isReplaced = published.some(({ name, generation }) => name !== disk.name && generation >= disk.generation);
  if (loss?.isFenced === true || isReplaced) return "replaced";
  const known = [...published, ...timeline.map(({ identity }) => identity?.peers[hexId(id)])];
  return copy !== undefined || known.some((later) => supersedes(later, disk)) ? "copy" : "intact";
}

/** Returns the members that a directory has met, although its log does not contain them yet. */
function callersOf(one: DirectoryInspection): MemberId[] {
  const known = [...one.members.map(({ id }) => id), ...(partsOf(one).database?.removed ?? [])];
  const met = Object.keys(one.identity?.peers ?? {}).map((hex) => toMemberId(parseHexId(hex) ?? 0n));
  return met.filter((id) => !known.includes(id));
}

/** Returns one holder for each directory, in their order. */
export function holdersOf<Directory extends DirectoryInspection>(
  directories: readonly Directory[],
): DirectoryHolder<Directory>[] {
  const timelines = timelinesOf(directories);
  return directories.map((directory) => {
    const timeline = timelines.find((some) => some.includes(directory)) ?? [];
    const { log, database } = partsOf(directory);
    const { last, sources } = yieldOf(directory, timeline);
    const id = memberIdOfDirectory(directory);
    const isDamaged = directory.remains !== undefined || id === undefined;
    const { voters, members } = sources.database ?? directory;
    return {
      directory,
      sources,
      id,
      timeline: timelines.indexOf(timeline),
      condition: last.index === 0 ? "empty" : isDamaged ? "damaged" : conditionOf(directory, id, timeline),
      last,
      commit: Math.min(last.index, Math.max(log?.commit ?? 0, database?.index ?? 0)),
      floor: directory.identity?.floor?.log,
      hasWrites: directory.hasWrites,
      voters,
      learners: [...members.flatMap((member) => (member.isLearner ? member.id : [])), ...callersOf(directory)],
    };
  });
}
