/** Adds the largest prefix to the findings about the quota. */
import { errorText, goQuoteBytes } from "@quorate/base";
import { counted, type Finding, type DoctorReport, sizeText, type Amounts, type Usage } from "../finding.ts";
import { bytesIn } from "./count.ts";

/** A child with a smaller part of its parent explains little. */
const childShareMin = 0.25;

const isAboutQuota = ({ code }: Finding): boolean => code === "quota-nearly-full" || code === "alarm-nospace";

const amountsText = ({ keys, liveBytes, historyBytes }: Amounts): string =>
  `${sizeText(liveBytes)} in ${counted(keys, "key")}, and ${sizeText(historyBytes)} of old revisions`;

function evidenceOf({ total, prefixes }: Usage): string[] {
  const lines = [`the database has ${amountsText(total)}; \`quoratectl usage\` shows more`];
  for (const [at, row] of prefixes.entries()) {
    if (row.depth !== at || bytesIn(row) < childShareMin * bytesIn(prefixes[at - 1] ?? row)) break;
    const prefix = goQuoteBytes(Uint8Array.fromBase64(row.prefix));
    lines.push(`the largest prefix${at === 0 ? "" : " in it"} is ${prefix}, with ${amountsText(row)}`);
  }
  return lines;
}

/** @param measure reads a whole database, so it runs only if the report has such a finding. */
export async function withLargestPrefix(report: DoctorReport, measure: () => Promise<Usage>): Promise<DoctorReport> {
  if (!report.findings.some(isAboutQuota)) return report;
  try {
    const lines = evidenceOf(await measure());
    const findings = report.findings.map((finding) =>
      isAboutQuota(finding) ? { ...finding, evidence: [...finding.evidence, ...lines] } : finding,
    );
    return { ...report, findings };
  } catch (error) {
    const line = `the largest prefix, which \`quoratectl usage\` shows: ${errorText(error)}`;
    return { ...report, unchecked: [...report.unchecked, line] };
  }
}
