/** Prints what fills a database. */
import { type Amounts, bytesIn, type DatabaseUsage, sizeText } from "@quorate/doctor";
import { keyReportPrinter, reportedKeyText } from "./key-report.ts";
import { columns } from "./table.ts";

const numberText = (count: number): string => count.toLocaleString("en-US");

function usageText({ databaseBytes, total, prefixes, groups, mostRevisions }: DatabaseUsage, isHex: boolean): string {
  const head = `The database takes ${sizeText(databaseBytes)}, including its free space.\n`;
  if (total.revisions === 0) return `${head}No keys were found.\n`;
  const rowOf = (amounts: Amounts, name: string): string[] => [
    `${Math.round((100 * bytesIn(amounts)) / bytesIn(total))} %`,
    numberText(amounts.keys),
    sizeText(amounts.liveBytes),
    sizeText(amounts.historyBytes),
    name,
  ];
  const tree =
    groups?.map((row) => rowOf(row, reportedKeyText(btoa(row.name), false))) ??
    prefixes.map((row) => rowOf(row, "  ".repeat(row.depth) + reportedKeyText(row.prefix, isHex)));
  const keys = mostRevisions.map(({ key, revisions, bytes }) => [
    numberText(revisions),
    sizeText(bytes),
    reportedKeyText(key, isHex),
  ]);
  return [
    head,
    columns([
      ["SHARE", "KEYS", "LIVE", "HISTORY", groups === undefined ? "PREFIX" : "NAMESPACE"],
      rowOf(total, "(total)"),
      ...tree,
    ]),
    ...(tree.length > 0
      ? []
      : ["No longer prefix has 1 % of the bytes. --separator sets the character that ends a prefix.\n"]),
    ...(keys.length > 0 ? [columns([["REVISIONS", "SIZE", "KEY"], ...keys])] : []),
  ].join("\n");
}

/** @throws CommandError for an unknown form. */
export function usagePrinter(form: string, isHex: boolean): (usage: DatabaseUsage) => string {
  return keyReportPrinter(form, isHex, usageText);
}
