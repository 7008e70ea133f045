/** Decides when a certificate expires soon. The log, doctor and the metrics share this rule. */
import type { X509Certificate } from "node:crypto";
import { subjectValues } from "./names.ts";

const warningMsMax = 30 * 24 * 3_600_000;
const issueUnitStart = "issued ";

export interface Validity {
  readonly endMs: number;
  readonly lifetimeMs: number;
}

/** Tools for automatic renewal usually act when a half or a third of the lifetime is left, so they cause no warning. */
const warningMs = (lifetimeMs: number): number => Math.min(warningMsMax, lifetimeMs / 5);

/** Also true after the end. */
export const expiresSoon = ({ endMs, lifetimeMs }: Validity, nowMs: number): boolean =>
  endMs - nowMs < warningMs(lifetimeMs);

/**
 * Returns the organizational units that tell the time of issue, if the warning depends on it. The certificates of a
 * cluster key need them, because they are backdated to the start of their CA.
 */
export const issueUnits = (nowMs: number, endMs: number): string[] =>
  warningMs(endMs - nowMs) < warningMsMax ? [`${issueUnitStart}${new Date(nowMs).toISOString()}`] : [];

export function validityOf(certificate: X509Certificate): Validity {
  const endMs = Date.parse(certificate.validTo);
  const unit = subjectValues(certificate, "OU").find((one) => one.startsWith(issueUnitStart));
  const startMs = Date.parse(unit?.slice(issueUnitStart.length) ?? "") || Date.parse(certificate.validFrom);
  return { endMs, lifetimeMs: Math.max(0, endMs - startMs) };
}
