/** Finds peer ports that give more to a caller than the client port does. */
import { restartGateAdvice } from "@quorate/api";
import { type RuleContext, flagOf } from "./rule-context.ts";
import { type Finding, groupsOf, warning } from "./finding.ts";
import type { ObservedMember } from "./observation.ts";
import type { ScrapedSample } from "./metrics.ts";
import type { EndpointView } from "./prober.ts";

const weaknesses = {
  open: {
    evidence: "the peer port asks for no certificate, so everyone who reaches it can read and change all keys",
    step: "Use a cluster key, or https:// peer URLs with --peer-trusted-ca-file. Until then, let a firewall keep all other machines from the peer port.",
  },
  shared: {
    evidence: "the peer port trusts a CA of the clients, so each user with a certificate can pose as a member",
    step: `List the common names of all members in --peer-cert-allowed-cn, and restart one member at a time. Or give the members a CA of their own. ${restartGateAdvice}`,
  },
} as const;

/** Returns the labels of `quorate_ports_info` for etcd, which shows only its command line and its URLs. */
function guessedPorts({ peerUrls, clientUrls }: ObservedMember, view: EndpointView): ScrapedSample["labels"] {
  const isSet = (name: string): boolean => !["", "false", undefined].includes(flagOf(view, name));
  const asks = (prefix: string): boolean => isSet(`${prefix}client-cert-auth`) || isSet(`${prefix}trusted-ca-file`);
  const requiresCertificates = asks("") && clientUrls.some((url) => url.startsWith("https:"));
  const isOpen =
    peerUrls.some((url) => url.startsWith("http:")) ||
    (isSet("peer-cert-file") ? !asks("peer-") : isSet("peer-auto-tls"));
  const isShared =
    requiresCertificates &&
    !isSet("peer-cert-allowed-cn") &&
    flagOf(view, "trusted-ca-file") === flagOf(view, "peer-trusted-ca-file");
  return {
    client_port: view.hasUsers === true ? "users" : requiresCertificates ? "clients" : "everyone",
    peer_port: isOpen ? "everyone" : isShared ? "clients" : "members",
  };
}

function portsOf(member: ObservedMember): ScrapedSample["labels"] {
  const { view } = member;
  return view === undefined
    ? {}
    : (view.metrics?.samples("quorate_ports_info")[0]?.labels ?? guessedPorts(member, view));
}

function weaknessOf(member: ObservedMember, all: readonly ObservedMember[]): keyof typeof weaknesses | undefined {
  const { client_port: client, peer_port: peer } = portsOf(member);
  // A move to TLS may have stopped halfway.
  const isProtected = all.some((one) => (portsOf(one)["client_port"] ?? "everyone") !== "everyone");
  if (peer === "everyone" && isProtected) return "open";
  return peer === "clients" && client === "users" ? "shared" : undefined;
}

export function portFindings({ observation }: RuleContext): Finding[] {
  const groups = groupsOf(observation.members, (member) => weaknessOf(member, observation.members) ?? "").flatMap(
    (members) => {
      const kind = weaknessOf(members[0], observation.members);
      return kind === undefined ? [] : { ...weaknesses[kind], names: members.map(({ label }) => label).join(", ") };
    },
  );
  if (groups.length === 0) return [];
  return [
    warning("peer-port-weaker", "", {
      title: "the peer port is weaker than the client port",
      evidence: groups.map(({ names, evidence }) => `${names}: ${evidence}`),
      steps: groups.map(({ step }) => ({ text: step })),
    }),
  ];
}
