/**
 * Detects answers from the wrong pod. In Kubernetes, an address passes to another pod within seconds, while DNS may
 * still cache it for the earlier one.
 */
import { podAt } from "@quorate/api";
import type { Report } from "./reports.ts";

/** Returns the peer URLs that the sender may have. A member of etcd does not say which of the listed members it is. */
function possibleUrls(report: Report): readonly string[] {
  if (report.kind === "silent") return [];
  if (report.kind === "etcd") return report.members.flatMap(({ peerUrls }) => peerUrls);
  return report.kind === "member" ? report.handshake.peerUrls : report.peerUrls;
}

function isPodUnlike(report: Report, fits: (url: string) => boolean): boolean {
  const urls = possibleUrls(report);
  return urls.length > 0 && urls.every((url) => podAt([url]) !== undefined && !fits(url));
}

/** Tells whether another pod has answered at the name of a pod. */
export function isOtherPod(asked: string, report: Report): boolean {
  const meant = podAt([asked]);
  const fits = (url: string): boolean =>
    podAt([url])?.name === meant?.name && podAt([url])?.namespace === meant?.namespace;
  return meant !== undefined && isPodUnlike(report, fits);
}

const serviceIn = (text: string): string | undefined => /[\w-]+\.[\w-]+\.svc\b/.exec(text)?.[0];

/** Tells whether a pod of another Service has answered, although `hosts` name only the Service of the own pod. */
export function isOfOtherService([own = ""]: readonly string[], hosts: readonly string[], report: Report): boolean {
  const fits = (text: string): boolean => serviceIn(text) === serviceIn(own);
  return podAt([own]) !== undefined && hosts.length > 0 && hosts.every(fits) && isPodUnlike(report, fits);
}
