/** Finds addresses that lead nowhere or to another cluster, and members that disagree. */
import { connectionFaultOf, timelinesToKeep, waitsForVote } from "@quorate/api";
import { callFailureOf, hexId, noMember } from "@quorate/base";
import { parseAdvertised } from "@quorate/client";
import type { RuleContext } from "./rule-context.ts";
import { repairNames } from "./connection-rules.ts";
import { critical, type Finding, groupsOf, type Step, warning } from "./finding.ts";
import { addressOf, type ObservedMember, processesIn } from "./observation.ts";
import { type EndpointView, startOf } from "./prober.ts";
import { groupsByRevision } from "./revision-conflicts.ts";

const textsOf = (views: readonly EndpointView[]): string => views.map(({ endpoint }) => endpoint.text).join(", ");
const labelsOf = (members: readonly ObservedMember[]): string => members.map(({ label }) => label).join(", ");

const backupOf = (c: RuleContext, { endpoint, id = noMember }: EndpointView, at = 0): Step => ({
  text: `Save what ${endpoint.text} holds.`,
  command: c.ctlAt(
    endpoint.text,
    "snapshot",
    "save",
    "--consistency=s",
    `backup-${hexId(id)}-${at + 1}-${Math.floor(c.observation.wallMs / 1000)}.db`,
  ),
});

/** Two clusters that were started from the same flags or the same data have equal IDs. */
function twinsIn(own: readonly EndpointView[]): EndpointView[][] | undefined {
  const twice = groupsOf(own, ({ id }) => id).find((views) => processesIn(views).length > 1);
  if (twice !== undefined) return processesIn(twice).map((start) => twice.filter((view) => startOf(view) === start));
  const byLeader = groupsOf(
    own.filter(({ canRead, status }) => canRead && status !== undefined && status.leader !== noMember),
    ({ status }) => status?.leader,
  );
  return byLeader.length > 1 ? byLeader : undefined;
}

function clusterFindings(c: RuleContext): Finding[] {
  const { given, own } = c.observation;
  const describe = (views: readonly EndpointView[]): string => {
    const [{ clusterId = 0n, status, members } = {} as EndpointView] = views;
    const names = members?.map(({ name, id }) => name || hexId(id)).join(", ") ?? "unknown";
    return `${textsOf(views)}: cluster ${hexId(clusterId)}, members ${names}, revision ${status?.header?.revision ?? "unknown"}`;
  };
  // The endpoints of a followed cluster may all have got a new owner.
  const seen = given.some((view) => own.includes(view)) ? given : [...own, ...given];
  const byId = groupsOf(
    seen.filter(({ clusterId }) => clusterId !== undefined),
    ({ clusterId }) => clusterId,
  );
  const groups = byId.length > 1 ? byId : twinsIn(own);
  if (groups === undefined) return [];
  const [written, ...alsoWritten] = timelinesToKeep(
    groups.map((views) => views.map((view) => ({ ...view, hasWrites: view.status?.header?.revision !== 1 }))),
  );
  const steps = [
    {
      text:
        written !== undefined && alsoWritten.length === 0
          ? `Only the cluster at ${textsOf(written)} has keys. Keep its data in place, and give clients only its endpoints.`
          : "Decide which cluster is meant, and give clients only its endpoints. Clients may have written to each one.",
    },
    ...groups.flatMap(([view], at) => (view === undefined ? [] : [backupOf(c, view, at)])),
    {
      text: "Stop the members of the other one, and keep their directories. To use their machines again, add them as new members.",
      onlyIf: "they should be one cluster",
    },
  ];
  const title = `the endpoints belong to ${groups.length} clusters${byId.length > 1 ? "" : " with the same ID"}`;
  return [
    critical(byId.length > 1 ? "different-clusters" : "split-cluster", "", {
      title,
      evidence: groups.map(describe),
      steps,
    }),
  ];
}

function listFindings(c: RuleContext): Finding[] {
  const listOf = ({ members = [] }: EndpointView): string =>
    members
      .map(({ id, peerUrls, isLearner }) => `${hexId(id)}=${peerUrls.join()}${isLearner ? " (learner)" : ""}`)
      .sort()
      .join(" ");
  const listing = c.observation.own.filter(
    ({ members, health }) => members !== undefined && members.length > 0 && health?.members.length !== 0,
  );
  const groups = groupsOf(listing, listOf).sort(
    (a, b) => Number(b.some(({ canRead }) => canRead)) - Number(a.some(({ canRead }) => canRead)),
  );
  if (groups.length < 2) return [];
  const others = groups.slice(1).flat();
  const steps = others.flatMap((view): Step[] => {
    const member = c.observation.members.find(({ id }) => id === view.id);
    if (member === undefined)
      return [{ text: `Stop the process at ${view.endpoint.text}, which is no member any more. Keep its directory.` }];
    return view.canRead
      ? [backupOf(c, view), ...c.replacement(member)]
      : [{ text: `Connect ${member.label} with the others again, so that it learns of the change.` }];
  });
  const evidence = groups.map((views) => `${textsOf(views)}: ${listOf(views[0])}`);
  return [critical("members-disagree", "", { title: "the members disagree about who is a member", evidence, steps })];
}

function dataFindings(c: RuleContext): Finding[] {
  const hashed = c.observation.members.filter(({ hash }) => hash !== undefined);
  // Hashes are comparable only after the same compaction.
  const [comparable = []] = groupsOf(hashed, ({ hash }) => hash?.compactRevision);
  const isQuiet = (member: ObservedMember): boolean =>
    member.view?.status?.raftAppliedIndex === c.observation.status.commitIndex;
  // At the same entry, all members have the same revision.
  const hasRevisions = comparable.every(isQuiet);
  const stateOf = ({ hash, view }: ObservedMember): string =>
    `hash ${hash?.hash}${hasRevisions ? `, revision ${view?.status?.header?.revision}` : ""}`;
  const groups = groupsOf(comparable, stateOf);
  if (groups.length > 1) {
    const evidence = groups.map((members) => `${labelsOf(members)}: ${stateOf(members[0])}`);
    return [differentData(c, groups, evidence)];
  }
  const byRevision = groupsByRevision(c);
  const evidenceOf = ({ label, view }: ObservedMember): string =>
    `${label}: revision ${view?.status?.header?.revision} at entry ${view?.status?.raftAppliedIndex}`;
  return byRevision.length > 1 ? [differentData(c, byRevision, byRevision.flat().map(evidenceOf))] : [];
}

/** @param groups the members with the same data, the largest group first. */
function differentData(
  c: RuleContext,
  groups: readonly [ObservedMember, ...ObservedMember[]][],
  evidence: string[],
): Finding {
  const [largest = [], ...rest] = groups;
  const hasMajority = largest.filter(({ role }) => role === "voter").length >= c.observation.status.quorum;
  const saved = (hasMajority ? rest : groups).flatMap(([{ view }], at) =>
    view === undefined ? [] : [backupOf(c, view, at)],
  );
  const steps = hasMajority
    ? [...saved, ...rest.flat().flatMap((member) => c.replacement(member))]
    : [
        ...saved,
        { text: "No majority has the same data. Compare the backups, and restore the cluster from the right one." },
      ];
  return critical("data-differs", hasMajority ? labelsOf(rest.flat()) : "", {
    title: "the members hold different data",
    evidence,
    steps,
  });
}

const closesAtOnce = ({ error }: EndpointView): boolean =>
  connectionFaultOf(error) === "reset" || callFailureOf(error).fault === "closed";

/** A member without open files closes each new connection, as a port of another protocol does. Only its log tells which. */
function stepsFor(failed: readonly EndpointView[], otherwise: Step): Step[] {
  if (!failed.some(closesAtOnce)) return [otherwise];
  return [
    {
      text: "The member has run out of open files, so it closes new connections. Fix the client that holds too many, or restart the member with a higher `ulimit -n` or LimitNOFILE.",
      onlyIf: "its log says `refused a client connection`",
    },
    { ...otherwise, onlyIf: "it does not" },
  ];
}

function addressFindings({ observation }: RuleContext): Finding[] {
  const { members, given, views } = observation;
  const findings: Finding[] = [];
  const advertised = new Set<EndpointView>();
  for (const member of members) {
    const { label, clientUrls, peers, state } = member;
    const addresses = new Set(parseAdvertised(clientUrls).map(addressOf));
    const own = views.filter(({ endpoint }) => addresses.has(addressOf(endpoint)));
    for (const view of own) advertised.add(view);
    if (state !== "healthy") continue;
    const wrong = own.filter(({ id }) => id !== member.id);
    if (wrong.length > 0 && member.outdatedKey === "") {
      const evidence = wrong.map(
        ({ endpoint, error }) => `from this machine, ${endpoint.text}: ${error || "another member answers"}`,
      );
      const steps = stepsFor(wrong, {
        text: "Set --advertise-client-urls to a URL at which clients reach it and accept its certificate, and restart it.",
        on: label,
      });
      findings.push(
        warning("client-url-unreachable", label, {
          title: `${label} works, but not at the client URL that it advertises`,
          evidence,
          steps,
        }),
      );
    }
    // A firewall may keep this machine from the peer ports, so only a closed port counts.
    const closed = peers.filter(({ isRefused }) => isRefused);
    if (
      closed.length > 0 &&
      !waitsForVote(member) &&
      member.view !== undefined &&
      (members.length > 1 || isNear(member))
    ) {
      const evidence = closed.map(({ url, error }) => `from this machine, ${url}: ${error}`);
      const steps = [
        {
          text: "Let it listen at that URL with --listen-peer-urls, or record the right one with `quoratectl member update`.",
          on: label,
        },
      ];
      findings.push(
        warning("peer-url-unreachable", label, { title: `${label} does not listen at its peer URL`, evidence, steps }),
      );
    }
  }
  const failed = given.filter((view) => view.id === undefined && !view.isDenied && !advertised.has(view));
  const evidenceOf = ({ endpoint, error }: EndpointView): string => `${endpoint.text}: ${error}`;
  const isUnanswered = observation.own.length === 0;
  if (isUnanswered && given.some(({ id }) => id !== undefined)) {
    const title = "no member answers, and another cluster has taken over an endpoint";
    const evidence = given.map((view) =>
      view.clusterId === undefined ? evidenceOf(view) : `${view.endpoint.text}: cluster ${hexId(view.clusterId)}`,
    );
    const steps = [
      { text: "Start the members with their data." },
      { text: "Restart the console.", onlyIf: "the other cluster is meant" },
    ];
    return [critical("no-answer", "", { title, evidence, steps })];
  }
  if (isUnanswered && failed.length === given.length) {
    if (failed.every(({ error }) => connectionFaultOf(error) === "name")) {
      const title = "the host names of the endpoints do not resolve on this machine";
      const steps = [{ text: "Check their spelling." }, repairNames];
      return [critical("no-answer", "", { title, evidence: failed.map(evidenceOf), steps })];
    }
    if (failed.some(({ metrics }) => metrics?.value("quorate_machine_waiting") === 1)) {
      const title = "the machines that answer wait for their cluster";
      const steps = [
        {
          text: "Do what they ask for. If they had a cluster and all its disks are lost, give `quorate init` a backup with --from.",
        },
      ];
      return [critical("no-answer", "", { title, evidence: failed.map(evidenceOf), steps })];
    }
    if (failed.some(({ late }) => late !== undefined)) {
      const steps = [
        {
          text: "Run doctor again with a higher --command-timeout. Check the endpoints, the network, and the load of the machines.",
        },
      ];
      return [
        critical("no-answer", "", {
          title: "the state of the cluster is unknown",
          evidence: failed.map(evidenceOf),
          steps,
        }),
      ];
    }
    const steps = [
      ...stepsFor(failed, {
        text: "Check the endpoints. For TLS, they need https:// and --cacert, and perhaps --cert and --key. With a cluster key, they need --credentials or --cluster-key.",
      }),
      { text: "Examine their data directories.", command: "quorateutl doctor DIR…", onlyIf: "no member starts" },
    ];
    return [critical("no-answer", "", { title: "no endpoint answers", evidence: failed.map(evidenceOf), steps })];
  }
  for (const view of failed) {
    const steps = stepsFor([view], { text: "Correct this endpoint in your clients, or remove it." });
    findings.push(
      warning("endpoint-unreachable", view.endpoint.text, {
        title: `${view.endpoint.text} does not answer, and no member advertises it`,
        evidence: [evidenceOf(view)],
        steps,
      }),
    );
  }
  return findings;
}

/** A single member often keeps the default peer URL at localhost, which tells nothing on another machine. */
const isNear = ({ view, peers }: ObservedMember): boolean =>
  peers.every(({ url }) => url.includes(`//${view?.endpoint.host}:`));

/** While the endpoints belong to several clusters, other findings about them would mislead. */
export function agreementFindings(c: RuleContext): { readonly findings: Finding[]; readonly isOneCluster: boolean } {
  const clusters = clusterFindings(c);
  const { given, own, members } = c.observation;
  // One cluster counts a member of the other one as its own, and would advise replacing it.
  const isClaimed = given.some((view) => !own.includes(view) && members.some(({ id }) => id === view.id));
  if (clusters.some(({ code }) => code === "split-cluster" || isClaimed))
    return { findings: clusters, isOneCluster: false };
  return { findings: [...clusters, ...listFindings(c), ...dataFindings(c), ...addressFindings(c)], isOneCluster: true };
}
