/** Finds different versions, TLS flags that enforce nothing, and a peer URL that nobody has chosen. */
import { restartGateAdvice } from "@quorate/api";
import { hexId, plural } from "@quorate/base";
import { isTooOld, oldestPeerRelease, upgradeAdvice } from "@quorate/base/release";
import { certificateFindings } from "./certificate-rules.ts";
import { type RuleContext, flagOf } from "./rule-context.ts";
import { type Finding, groupsOf, warning } from "./finding.ts";
import type { ObservedMember } from "./observation.ts";
import { portFindings } from "./port-rules.ts";
import type { EndpointView } from "./prober.ts";

function versionFindings({ observation }: RuleContext): Finding[] {
  const running = observation.members.filter(({ view }) => view?.status !== undefined);
  const versionOf = ({ view }: ObservedMember): string => view?.status?.version ?? "";
  const isQuorate = ({ view }: ObservedMember): boolean => view?.health !== undefined;
  const releaseOf = ({ view }: ObservedMember): string | undefined =>
    view?.metrics?.samples("quorate_version_info")[0]?.labels["version"];
  const releases = new Set(running.flatMap((member) => releaseOf(member) ?? []));
  // Quorate reports the minor version of its cluster, with a patch of its own choice.
  const differs =
    releases.size > 1 ||
    groupsOf(running, (member) => versionOf(member).split(".", 2).join()).length > 1 ||
    groupsOf(
      running.filter((member) => !isQuorate(member)),
      versionOf,
    ).length > 1;
  if (!differs) return [];
  const textOf = (member: ObservedMember): string =>
    [...(isQuorate(member) ? ["Quorate", releaseOf(member) ?? [], "as"].flat() : []), "etcd", versionOf(member)].join(
      " ",
    );
  const evidence = groupsOf(running, textOf).map(
    (members) => `${members.map(({ label }) => label).join(", ")}: ${textOf(members[0])}`,
  );
  const finish = `Finish the upgrade: save a backup, then restart one member at a time with the same program and --etcd-version, and the leader last. ${restartGateAdvice}`;
  const hasGap =
    [...releases].some(isTooOld) && [...releases].some((one) => one !== oldestPeerRelease && !isTooOld(one));
  const steps = [{ text: hasGap ? upgradeAdvice : finish }];
  return [warning("different-versions", "", { title: "the members run different versions", evidence, steps })];
}

const restrictions = {
  client: {
    asking: ["client-cert-auth", "trusted-ca-file"],
    other: ["client-crl-file", "client-cert-allowed-hostname"],
    prefix: "",
  },
  peer: {
    asking: ["peer-client-cert-auth", "peer-trusted-ca-file"],
    other: ["peer-crl-file", "peer-cert-allowed-cn", "peer-cert-allowed-hostname"],
    prefix: "peer-",
  },
} as const;

/** etcd shows only its command line. Returns why each of its flags has no effect. */
function unenforcedIn(view: EndpointView, side: "client" | "peer", advertised: readonly string[]): string[] {
  const isSet = (name: string): boolean => !["", "false", undefined].includes(flagOf(view, name));
  const { asking, other, prefix } = restrictions[side];
  const urls = flagOf(view, `listen-${side}-urls`)?.split(",") ?? advertised;
  const plain = urls.filter((url) => url.startsWith("http://"));
  const explain = (names: readonly string[], why: string): string[] =>
    names.filter(isSet).map((name) => `--${name}: ${why}`);
  if (plain.length === urls.length)
    return explain([...asking, ...other], `${plain.join(", ")} ${plural(plain.length, "has", "have")} no TLS`);
  if (isSet(`${prefix}auto-tls`) && !isSet(`${prefix}cert-file`))
    return explain([...asking, ...other], `--${prefix}auto-tls accepts everyone`);
  if (!asking.some(isSet)) return explain(other, "the member asks for no certificate");
  // A port for programs on the same machine is common.
  const open = plain.filter((url) => !/^http:\/\/(127\.|localhost:|\[::1\])/.test(url));
  return open.length === 0
    ? []
    : explain(asking, `${open.join(", ")} ${plural(open.length, "needs", "need")} no certificate`);
}

function enforcementFindings({ label, view, clientUrls, peerUrls }: ObservedMember): Finding[] {
  if (view === undefined) return [];
  const told = (view.metrics?.samples("quorate_tls_flag_not_enforced") ?? []).map(
    ({ labels }) => labels["message"] ?? "",
  );
  const evidence =
    told.length > 0 ? told : [...unenforcedIn(view, "client", clientUrls), ...unenforcedIn(view, "peer", peerUrls)];
  if (evidence.length === 0) return [];
  const steps = [
    {
      text: "Use only https:// URLs on that port, with a certificate and a trusted CA, and restart it.",
      on: label,
    },
  ];
  return [
    warning("tls-not-enforced", label, {
      title: `TLS flags of ${label} enforce nothing, so everyone can connect`,
      evidence,
      steps,
    }),
  ];
}

function refusedFilesFindings({ label, view }: ObservedMember): Finding[] {
  if (view?.metrics?.value("quorate_tls_files_refused") !== 1) return [];
  return [
    warning("tls-files-refused", label, {
      title: `${label} cannot use its changed TLS files, so its next start will fail`,
      evidence: [
        "it keeps its previous certificates and CAs",
        "if the file is a revocation list, that port refuses new connections with a certificate",
      ],
      steps: [{ text: "Correct the file that its log names. It needs no restart.", on: label }],
    }),
  ];
}

/** etcd's default stays in the list of members after a restore or a first start without the flag. */
function defaultUrlFindings(c: RuleContext, member: ObservedMember): Finding[] {
  const { id, label, view, peerUrls } = member;
  const isDefault = (urls: string): boolean => /^http:\/\/(localhost|127\.0\.0\.1):2380$/.test(urls);
  const advertised = view && flagOf(view, "initial-advertise-peer-urls");
  if (advertised === undefined || isDefault(advertised) || !isDefault(peerUrls.join())) return [];
  const command = c.ctl(["member", "update", hexId(id), `--peer-urls=${advertised}`]);
  return [
    warning("peer-url-default", label, {
      title: `the cluster has stored ${peerUrls.join()} for ${label}, so no other machine can join`,
      evidence: [`it runs with --initial-advertise-peer-urls=${advertised}, but the stored URL counts`],
      steps: [{ text: "Record its peer URL before you add a member.", command }],
    }),
  ];
}

export function setupFindings(c: RuleContext): Finding[] {
  return [
    ...versionFindings(c),
    ...certificateFindings(c),
    ...portFindings(c),
    ...c.observation.members.flatMap((member) => defaultUrlFindings(c, member)),
    ...c.observation.members.flatMap(enforcementFindings),
    ...c.observation.members.flatMap(refusedFilesFindings),
  ];
}
