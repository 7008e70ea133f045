/** Finds names, certificates and firewalls that keep members from connecting, now or after their next restart. */
import { connectionFaultOf, usesClusterKey, waitsForVote, restartGateAdvice } from "@quorate/api";
import { hexId } from "@quorate/base";
import type { RuleContext } from "./rule-context.ts";
import { type Finding, groupsOf, type Step, warning } from "./finding.ts";
import { keyRepair } from "./key-rules.ts";
import { quantileOf } from "./metrics.ts";
import { lacksCpu } from "./slowness-rules.ts";
import { checksConnections, type Observation, type ObservedMember } from "./observation.ts";

export interface LinkFault {
  readonly kind: "name" | "certificate";
  readonly from: string;
  readonly to: ObservedMember;
  readonly error: string;
}

/** Something answers at one of its addresses. */
export const isAnswering = ({ view, peers }: ObservedMember): boolean =>
  view !== undefined || peers.some(({ isAlive }) => isAlive);

function triedByMember({ label: from, view }: ObservedMember, to: ObservedMember): LinkFault[] {
  const checks = view?.health?.connections.filter(({ peerUrl }) => to.peerUrls.includes(peerUrl)) ?? [];
  // One URL is enough, as during a move to TLS.
  if (checks.some(({ error }) => error === "")) return [];
  return checks.flatMap(({ peerUrl, error }): LinkFault[] => {
    const kind = connectionFaultOf(error);
    if (kind === "name" || kind === "certificate") return [{ kind, from, to, error }];
    // An alert can get lost, and a certificate without the address of its sender gets none.
    if (kind !== "reset" || !peerUrl.startsWith("https:") || to.view === undefined) return [];
    return [{ kind: "certificate", from, to, error: `${error}; the log of ${to.label} says why` }];
  });
}

function distrusted({ label: from, trust }: ObservedMember, to: ObservedMember): LinkFault[] {
  const { cas = [] } = to.trust ?? {};
  if (trust === undefined || cas.length === 0 || cas.some((name) => trust.chain.includes(name))) return [];
  return [{ kind: "certificate", from, to, error: `${to.label} does not trust the CA of their certificate` }];
}

function unresolvedHere({ members, status, own }: Observation): LinkFault[] {
  const unresolved = members.filter(
    ({ peers }) => peers.length > 0 && peers.every(({ error }) => connectionFaultOf(error) === "name"),
  );
  const isWorking = ({ state }: ObservedMember): boolean => state === "healthy";
  // Members know better. And the names of a working cluster are often unknown outside of it.
  if (own.some(checksConnections) || (status.hasQuorum && unresolved.some(isWorking))) return [];
  return unresolved.map((to) => ({ kind: "name", from: "this machine", to, error: to.peers[0]?.error ?? "" }));
}

export function linkFaultsIn(observation: Observation): LinkFault[] {
  const between = observation.members.flatMap((to) =>
    observation.members
      .filter((from) => from !== to)
      .flatMap((from) => (checksConnections(from.view) ? triedByMember(from, to) : distrusted(from, to))),
  );
  return [...between, ...unresolvedHere(observation)];
}

export const repairNames: Step = {
  text: "Make these host names resolve: repair DNS, or add them to /etc/hosts. No member needs a restart.",
};

const kinds = {
  name: { code: "name-unresolved", title: "host names of members do not resolve", steps: [repairNames] },
  certificate: {
    code: "peer-certificate-refused",
    title: "members refuse each other's certificates",
    steps: [
      {
        text: "Put the previous peer certificates and their keys back. No member needs a restart.",
        onlyIf: "they were replaced, and are still valid",
      },
      {
        text: `Put the old and the new CA into --peer-trusted-ca-file of all members. etcd reads it only at its start, so restart its members one by one. Replace the certificates only after that. ${restartGateAdvice}`,
        onlyIf: "the CA changes",
      },
      {
        text: "Give each member a valid certificate with its host name and address, for use by servers and clients.",
        onlyIf: "a certificate itself is wrong",
      },
    ],
  },
} as const;

const withKey = {
  ...kinds.certificate,
  title: "members refuse each other's certificates, so their cluster keys may differ",
  steps: [
    ...keyRepair,
    {
      text: "Write its files again with `quorateutl cluster-key issue --member`, and restart it.",
      onlyIf: "a member runs without --cluster-key",
    },
  ],
};

const hold: Step = {
  text: "Restart no member while new connections fail. Only the open ones keep the cluster together.",
};

export function connectionFindings({ observation }: RuleContext): Finding[] {
  return groupsOf(linkFaultsIn(observation), ({ kind }) => kind).map((obstacles) => {
    const [{ kind }] = obstacles;
    const { code, title, steps } =
      kind === "certificate" && usesClusterKey(observation.members) ? withKey : kinds[kind];
    const evidence = groupsOf(obstacles, ({ to, error }) => `${to.id} ${error}`).map(
      (same) => `from ${same.map(({ from }) => from).join(", ")} to ${same[0].to.label}: ${same[0].error}`,
    );
    const isHidden = observation.status.hasQuorum && obstacles.some(({ to }) => to.state === "healthy");
    return warning(code, "", { title, evidence, steps: [...(isHidden ? [hold] : []), ...steps] });
  });
}

/** A new connection with TLS needs three round trips. Above this time for one, it may miss the deadline of the check. */
const distantSeconds = 0.4;

function isDistant({ view }: ObservedMember, { id }: ObservedMember): boolean {
  const buckets = view?.metrics?.buckets("etcd_network_peer_round_trip_time_seconds", undefined, { To: hexId(id) });
  return (quantileOf(buckets ?? [], 0.5)?.above ?? 0) >= distantSeconds;
}

/** Returns why a new connection between two working members fails, unless another finding has the cause. */
function blockedText(from: ObservedMember, to: ObservedMember): string | undefined {
  const checks = from.view?.health?.connections.filter(({ peerUrl }) => to.peerUrls.includes(peerUrl)) ?? [];
  const [first] = checks;
  if (first === undefined || checks.some(({ error }) => error === "")) return undefined;
  const isExplained =
    triedByMember(from, to).length > 0 ||
    to.peers.some(({ isRefused }) => isRefused) ||
    from.cutFrom.includes(to.id) ||
    to.cutFrom.includes(from.id) ||
    isDistant(from, to);
  return isExplained ? undefined : `${from.label} got no answer from ${to.label} at ${first.peerUrl}: ${first.error}`;
}

/** Finds members that work only over the connections that are already open. */
export function firewallFindings({ observation }: RuleContext): Finding[] {
  const working = observation.members.filter((one) => one.state === "healthy" && !lacksCpu(one) && !waitsForVote(one));
  const blocked = working.flatMap((to) =>
    working.flatMap((from) => {
      const text = from === to ? undefined : blockedText(from, to);
      return text === undefined ? [] : { from, to, text };
    }),
  );
  const countAt = (one: ObservedMember): number => blocked.filter(({ from, to }) => one === from || one === to).length;
  const suspectOf = ({ from, to }: (typeof blocked)[number]): ObservedMember =>
    countAt(from) > countAt(to) ? from : to;
  return groupsOf(blocked, suspectOf).map((links) => {
    const suspect = suspectOf(links[0]);
    const { label } = suspect;
    const text =
      "Let the firewall pass new connections between all peer URLs. Also check that its table of connections is not full.";
    return warning("peer-connections-fail", label, {
      title: `the network passes no new connections ${links.some(({ to }) => to === suspect) ? "to" : "from"} ${label}, so leases can expire and snapshots fail`,
      evidence: links.map((link) => link.text),
      steps: [hold, { text, on: label }],
    });
  });
}
