/** Finds alarms, full or wasteful databases, and a key index that fills the memory. */
import { alarmName, alarmsOfStatuses, stopsWrites, restartGateAdvice } from "@quorate/api";
import { type RuleContext, flagOf } from "./rule-context.ts";
import { diskFindings } from "./disk-rules.ts";
import { counted, critical, type Finding, sizeText, type Step, warning } from "./finding.ts";
import type { ObservedMember } from "./observation.ts";
import type { EndpointView } from "./prober.ts";

/** The cycle of `compact-near-quota` turns at 80 %, so then only a higher level is a sign of trouble. */
const fullPart = { plain: 0.8, compacting: 0.95 } as const;
/** With a small quota, that cycle turns at about half of it, and soon fills the free pages again. */
const cyclePartMin = 0.4;
const freeBytesMin = 8 * 1024 * 1024;
const freePart = 0.5;
/** A store with this many revisions, or whose old revisions take this part of the quota, needs a compaction. */
const oldRevisionsMin = 100_000;
const oldRevisionsPart = 0.25;

export const isWasteful = (bytes: number, usedBytes: number): boolean =>
  usedBytes > 0 && bytes - usedBytes >= Math.max(freeBytesMin, bytes * freePart);

/** etcd tells its quota in the status only since 3.6. */
export function quotaOf({ view }: ObservedMember): number | undefined {
  const quota = view?.metrics?.value("etcd_server_quota_backend_bytes") ?? Number(view?.status?.dbSizeQuota ?? 0);
  return quota > 0 ? quota : undefined;
}

/** Returns the active alarms as `NOSPACE` or `CORRUPT`, each with the member that it names. */
export function alarmsIn({
  observation,
}: Pick<RuleContext, "observation">): { readonly type: string; readonly member: ObservedMember | undefined }[] {
  const { own, members, status } = observation;
  const statuses = own.flatMap((view) => view.status ?? []);
  return alarmsOfStatuses(statuses, status.alarms.filter(stopsWrites)).map(({ alarm, memberId }) => ({
    type: alarmName(alarm),
    member: members.find(({ id }) => id === memberId),
  }));
}

/** The leader comes last, because etcd does not serve while it defragments. */
const defragmentations = (c: RuleContext, members: readonly ObservedMember[]): Step[] =>
  members
    .toSorted((a, b) => Number(a.id === c.observation.status.leader) - Number(b.id === c.observation.status.leader))
    .flatMap(({ label, view, role, isForeign }): Step[] => {
      if (view === undefined) return [];
      if (isForeign && role !== "voter") {
        const text = `A learner of etcd refuses to defragment. Stop ${label}, run this, and start it again.`;
        return [{ text, on: label, command: 'quorateutl defrag --data-dir "${DATA_DIR:?}"' }];
      }
      const command = c.ctlAt(view.endpoint.text, "defrag", "--command-timeout=10m");
      return [{ text: `Give the free space of ${label} back.`, command }];
    });

function compaction(c: RuleContext): Step[] {
  const view = c.observation.own.find(({ canRead }) => canRead) ?? c.observation.own[0];
  const revision = view?.status?.header?.revision ?? 0;
  if (view === undefined || view.metrics?.value("etcd_debugging_mvcc_compact_revision") === revision) return [];
  return [
    {
      text: "Save a backup, because the next step drops old values.",
      command: c.ctlAt(view.endpoint.text, "snapshot", "save", `backup-${revision}.db`),
    },
    {
      text: "Drop the old revisions.",
      command: c.ctl(["compaction", "--physical", "--command-timeout=10m", String(revision)]),
    },
  ];
}

const autoCompaction: Step = {
  text: "Give all members auto-compaction-mode=periodic and auto-compaction-retention=24h, unless a client such as Kubernetes compacts. Change each where it is set already: in its flag, its ETCD_AUTO_COMPACTION_ variable, or the configuration file. A member does not start with both the flag and the variable.",
};

const compactsNearQuota = (c: RuleContext): boolean =>
  c.observation.members.some(({ view }) => view?.metrics?.value("quorate_compaction_keeps_room") === 1);

const fullPartIn = (c: RuleContext): number => (compactsNearQuota(c) ? fullPart.compacting : fullPart.plain);

const fills = (member: ObservedMember, part: number): boolean =>
  (member.view?.status?.dbSize ?? 0) >= part * (quotaOf(member) ?? Number.POSITIVE_INFINITY);

const compactNearQuota = (c: RuleContext): Step => ({
  text: "Let the cluster compact its oldest revisions when it comes near its quota or its memory limit.",
  command: c.ctl(["cluster", "set", "compact-near-quota=on"]),
});

/** @param isShrunk the steps of another finding already compact. */
function indexFindings(c: RuleContext, isShrunk: boolean): Finding[] {
  const { members } = c.observation;
  const evidence = members.flatMap(({ label, view }) => {
    const used = view?.metrics?.value("quorate_memory_index_used_bytes");
    const limit = view?.metrics?.value("quorate_memory_index_limit_bytes");
    if (used === undefined || limit === undefined || used < fullPartIn(c) * limit) return [];
    const keys = counted(view?.metrics?.value("etcd_debugging_mvcc_keys_total") ?? 0, "live key");
    return `${label}: the key index takes ${sizeText(used)} of its ${sizeText(limit)}, with ${keys}`;
  });
  if (evidence.length === 0) return [];
  const isOff = members.some(({ view }) => view?.metrics?.value("quorate_compact_near_quota") === 0);
  const compact = isOff ? [compactNearQuota(c)] : compaction(c);
  const raise = {
    text: `Delete keys, shorten the retention, or restart the members one by one with more memory and a higher --memory-limit. ${restartGateAdvice}`,
    onlyIf: "the finding stays or returns",
  };
  return [
    warning("memory-nearly-full", "", {
      title: "keys and old revisions nearly fill the memory; when it runs out, the system kills the member",
      evidence,
      steps: [...(isShrunk ? [] : compact), raise],
    }),
  ];
}

function quotaFindings(c: RuleContext): Finding[] {
  const { members } = c.observation;
  const hasAlarm = alarmsIn(c).some(({ type }) => type === "NOSPACE");
  const full = members.filter((member) => fills(member, hasAlarm ? fullPart.plain : fullPartIn(c)));
  if (full.length === 0 && !hasAlarm) return [];
  const evidence = members.flatMap((member) => {
    const { dbSize, dbSizeInUse = 0 } = member.view?.status ?? {};
    const quota = quotaOf(member);
    return dbSize === undefined
      ? []
      : [
          `${member.label}: ${sizeText(dbSize)}${quota === undefined ? "" : ` of ${sizeText(quota)}`}, ${sizeText(dbSizeInUse)} in use`,
        ];
  });
  const shrink = full.length === 0 ? [] : [...compaction(c), ...defragmentations(c, members)];
  const raise = {
    text: `Delete keys, or restart the members one by one with a higher --quota-backend-bytes. ${restartGateAdvice}`,
    onlyIf: "the database is still nearly full",
  };
  if (!hasAlarm)
    return [
      warning("quota-nearly-full", "", {
        title: "the database is nearly full; at its quota, writes fail",
        evidence,
        steps: [...shrink, raise],
      }),
    ];
  const disarm = { text: "Clear the alarm.", command: c.ctl(["alarm", "disarm"]) };
  // The command clears all alarms.
  const last = alarmsIn(c).some(({ type }) => type === "CORRUPT")
    ? { ...disarm, onlyIf: "the CORRUPT alarm is dealt with" }
    : disarm;
  return [
    critical("alarm-nospace", "", {
      title: "the NOSPACE alarm is active, so writes fail",
      evidence,
      steps: [...shrink, raise, last],
    }),
  ];
}

function corruptFindings(c: RuleContext): Finding[] {
  const alarms = alarmsIn(c).filter(({ type }) => type === "CORRUPT");
  if (alarms.length === 0) return [];
  const evidence = alarms.map(({ member }) => `the alarm names ${member?.label ?? "no present member"}`);
  const steps = [
    { text: "Follow the steps of the finding data-differs.", onlyIf: "doctor reports it too" },
    {
      text: "Clear the alarm.",
      command: c.ctl(["alarm", "disarm"]),
      onlyIf: "all members answer, and their data is equal",
    },
  ];
  return [critical("alarm-corrupt", "", { title: "the CORRUPT alarm is active, so writes fail", evidence, steps })];
}

/** Undefined if it is unknown, because etcd shows neither its variables nor its configuration file. */
function plansCompaction(view: EndpointView): boolean | undefined {
  const told = view.metrics?.value("quorate_auto_compaction_enabled");
  if (told !== undefined) return told === 1;
  const retention = flagOf(view, "config-file") === undefined ? flagOf(view, "auto-compaction-retention") : undefined;
  return retention === undefined ? undefined : /[1-9]/.test(retention);
}

/** @param isShrunk the steps of another finding already compact. */
function compactionFindings(c: RuleContext, isShrunk: boolean): Finding[] {
  const telling = c.observation.members.filter(({ view }) => view?.metrics !== undefined && view.status !== undefined);
  // Only the leader compacts.
  const member = telling.find(({ id }) => id === c.observation.status.leader) ?? telling[0];
  const { status, metrics } = member?.view ?? {};
  const [compacted, keys] = ["compact_revision", "keys_total"].map((name) =>
    metrics?.value(`etcd_debugging_mvcc_${name}`),
  );
  if (member?.view === undefined || status === undefined || compacted === undefined || keys === undefined) return [];
  const revision = status.header?.revision ?? 0;
  const isPlanned = plansCompaction(member.view);
  const isLarge =
    revision >= oldRevisionsMin ||
    status.dbSizeInUse >= oldRevisionsPart * (quotaOf(member) ?? Number.POSITIVE_INFINITY);
  const nearQuota = metrics?.value("quorate_compact_near_quota");
  if (compacted > 0 || nearQuota === 1 || isPlanned === true || !isLarge || revision < 3 * keys) return [];
  const evidence = [`${counted(revision, "revision")} of ${counted(keys, "key")} take ${sizeText(status.dbSizeInUse)}`];
  const remedy = [
    ...(isShrunk ? [] : [...compaction(c), ...defragmentations(c, c.observation.members)]),
    autoCompaction,
  ];
  const lookUp = {
    text: "Look for ETCD_AUTO_COMPACTION_RETENTION and into its configuration file, which doctor cannot see. With a retention there, the first compaction is still to come.",
    on: member.label,
  };
  const steps =
    isPlanned === false ? remedy : [lookUp, ...remedy.map((step) => ({ ...step, onlyIf: "no retention is set" }))];
  return [
    warning("no-compaction", "", {
      title: "the old revisions were never compacted, so the database grows until it is full",
      evidence,
      steps: nearQuota === 0 ? [compactNearQuota(c)] : steps,
    }),
  ];
}

export function spaceFindings(c: RuleContext): Finding[] {
  const { members } = c.observation;
  const quota = quotaFindings(c);
  const wasteful = members
    .filter((member) => !compactsNearQuota(c) || !fills(member, cyclePartMin))
    .filter(({ view }) => isWasteful(view?.status?.dbSize ?? 0, view?.status?.dbSizeInUse ?? 0));
  const evidence = wasteful.map(
    ({ label, view }) =>
      `${label}: ${sizeText(view?.status?.dbSizeInUse ?? 0)} of ${sizeText(view?.status?.dbSize ?? 0)} in use`,
  );
  const free = warning("free-space", "", {
    title: "most of the database file is free space",
    evidence,
    steps: defragmentations(c, wasteful),
  });
  // The steps for the quota include those of the other two.
  const uncompacted = compactionFindings(c, quota.length > 0);
  return [
    ...corruptFindings(c),
    ...quota,
    ...uncompacted,
    ...indexFindings(c, quota.length + uncompacted.length > 0),
    ...(wasteful.length > 0 && quota.length === 0 ? [free] : []),
    ...members.flatMap(diskFindings),
  ];
}
