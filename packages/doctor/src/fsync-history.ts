/**
 * Judges the disks of etcd, which does not judge them itself. Its histograms cover the whole life
 * of the process, so the recent past is the difference between two observations.
 */
import type { KnownSlowness } from "@quorate/api";
import { counted } from "./finding.ts";
import { type Buckets, countOf, quantileOf } from "./metrics.ts";
import { ageSecondsOf, type Observation, type ObservedMember, processesIn } from "./observation.ts";
import type { EndpointView } from "./prober.ts";
import type { RuleContext } from "./rule-context.ts";

const histograms = [
  { cause: "wal", name: "etcd_disk_wal_fsync_duration_seconds", seconds: 0.032, noun: "fsync", file: "WAL" },
  {
    cause: "database",
    name: "etcd_disk_backend_commit_duration_seconds",
    seconds: 0.256,
    noun: "commit",
    file: "database",
  },
] as const;

/** The whole life of a younger process is its recent past. An older observation is not. */
const recentSeconds = 30;
/** Slow operations must add up to this time. */
const totalSecondsMin = 0.3;
/** So many operations above this time count also among many fast ones. */
const spikes = { count: 3, seconds: 0.256 } as const;

const countAbove = (buckets: Buckets, seconds: number): number =>
  countOf(buckets) - (buckets.find(([bound]) => bound >= seconds)?.[1] ?? 0);

/** etcd tells no status while it commits its database, so its metrics may be the only answer. */
function viewIn({ views }: Observation, { id, clientUrls }: ObservedMember): EndpointView | undefined {
  const isOwn = (view: EndpointView): boolean =>
    view.id === undefined ? clientUrls.some((url) => url.endsWith(view.endpoint.text)) : view.id === id;
  return views.find((view) => view.metrics !== undefined && isOwn(view));
}

type History = (typeof histograms)[number] & { readonly life: Buckets; readonly recent: Buckets };

function historiesOf({ observation, earlier }: RuleContext, member: ObservedMember): History[] {
  const view = viewIn(observation, member);
  const { metrics } = view ?? {};
  if (metrics === undefined || (!member.isForeign && metrics.value("quorate_member_slow") !== undefined)) return [];
  const first = earlier
    .filter(({ wallMs }) => observation.wallMs - wallMs <= 1000 * recentSeconds)
    .map((one) => viewIn(one, member))
    .find((one) => one !== undefined && processesIn([one, view]).length < 2);
  return histograms.map((histogram) => {
    const life = metrics.buckets(histogram.name);
    const watched = first === undefined ? [] : metrics.buckets(histogram.name, first.metrics);
    const usesLife = countOf(watched) === 0 && ageSecondsOf(observation, view) <= recentSeconds;
    return { ...histogram, life, recent: usesLife ? life : watched };
  });
}

export function slowDisksOf(c: RuleContext, member: ObservedMember): KnownSlowness[] {
  return historiesOf(c, member).flatMap(({ cause, recent, seconds, noun, file }) => {
    const median = quantileOf(recent, 0.5)?.above ?? 0;
    const limit = median >= seconds ? median : Math.max(spikes.seconds, 2 * seconds);
    const slow = countAbove(recent, limit);
    if (slow < (limit === median ? 2 : spikes.count) || slow * limit < totalSecondsMin) return [];
    const all = counted(countOf(recent), `recent ${noun}`);
    return { cause, evidence: `${slow} of ${all} of its ${file} took more than ${limit * 1000} ms` };
  });
}

/** Whether a member has had slow operations, and only a further observation can tell whether they go on. */
export const mayHaveSlowDisk = (c: RuleContext, member: ObservedMember): boolean =>
  historiesOf(c, member).some(
    ({ life, recent, seconds }) => countAbove(countOf(recent) > 0 ? recent : life, seconds) > 0,
  );

/** Whether a member has had very slow operations at an unknown time, and none at all while doctor watched. */
export const hasUnjudgedDisk = (c: RuleContext, member: ObservedMember): boolean =>
  historiesOf(c, member).some(
    ({ life, recent }) => countOf(recent) === 0 && countAbove(life, spikes.seconds) >= spikes.count,
  );
