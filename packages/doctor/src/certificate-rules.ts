/** Finds certificates that expire soon. */
import type { X509Certificate } from "node:crypto";
import { expiresSoon, type Validity, validityOf } from "@quorate/platform";
import { counted, critical, type Finding, warning } from "./finding.ts";
import type { Metrics } from "./metrics.ts";
import type { RuleContext } from "./rule-context.ts";

const hourMs = 3_600_000;

export function expiryText(leftMs: number): string {
  if (leftMs <= 0) return "has expired";
  const hours = Math.ceil(leftMs / hourMs);
  return `expires within ${hours < 24 ? counted(hours, "hour") : counted(Math.ceil(hours / 24), "day")}`;
}

/** @param certificates by their descriptions. */
export function certificateFinding(
  subject: string,
  certificates: ReadonlyMap<string, Validity>,
  nowMs: number,
  on?: string,
): Finding[] {
  const ending = [...certificates].filter(([, validity]) => expiresSoon(validity, nowMs));
  if (ending.length === 0) return [];
  const leftMs = Math.min(...ending.map(([, { endMs }]) => endMs)) - nowMs;
  const details = {
    title: `a certificate of ${subject} ${expiryText(leftMs)}`,
    evidence: ending.map(([what, { endMs }]) => `${what}: valid until ${new Date(endMs).toISOString()}`),
    steps: [
      {
        text: "Replace the files of the certificate and its key. New connections use them without a restart; etcd needs one for a CA.",
        ...(on !== undefined && { on }),
      },
    ],
  };
  return [
    leftMs <= 0 ? critical("certificate-expired", subject, details) : warning("certificate-expiring", subject, details),
  ];
}

const shownAt = (url: string, certificate: X509Certificate | undefined): [string, Validity][] =>
  certificate === undefined ? [] : [[url, validityOf(certificate)]];

const filesIn = (metrics: Metrics | undefined): [string, Validity][] =>
  (metrics?.samples("quorate_tls_certificate_expiry_timestamp_seconds") ?? []).map(({ labels, value }) => {
    const lifetimeSeconds =
      metrics?.value("quorate_tls_certificate_lifetime_seconds", labels) ?? Number.POSITIVE_INFINITY;
    return [`${labels["file"]} (${labels["subject"]})`, { endMs: value * 1000, lifetimeMs: lifetimeSeconds * 1000 }];
  });

export function certificateFindings({ observation }: RuleContext): Finding[] {
  const ofMembers = observation.members.flatMap(({ label, view, peers }) => {
    const certificates = new Map([
      ...shownAt(view?.endpoint.text ?? "", view?.certificate),
      ...peers.flatMap(({ url, certificate }) => shownAt(url, certificate)),
      ...filesIn(view?.metrics),
    ]);
    return certificateFinding(label, certificates, observation.wallMs, label);
  });
  // An expired certificate is the reason why such an address tells nothing.
  const silent = observation.views.filter(({ id }) => id === undefined);
  return [
    ...ofMembers,
    ...silent.flatMap(({ endpoint: { text }, certificate }) =>
      certificateFinding(text, new Map(shownAt(text, certificate)), observation.wallMs),
    ),
  ];
}
