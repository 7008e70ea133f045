/** The settings of `quoratectl cluster get` and `set`. Each is a row `setting:<name>` with the text that `get` shows. */
import { KvError, type Setting } from "@quorate/api";
import { cleanSetting, durationMs, quoteExcerpt } from "@quorate/base";
import type { ExtensionRow, ExtensionState } from "@quorate/state";

export interface Settings {
  /** The wanted number of voters. It is always odd. */
  readonly voters: number;
  /** Whether an operator has set `voters`, perhaps to its default. */
  readonly isVotersSet: boolean;
  /** How long a voter may be silent before a spare takes its vote. Infinity pauses such swaps. */
  readonly replaceAfterMs: number;
  /** The zone in which the leader should run. Empty if any voter may lead. */
  readonly leaderZone: string;
}

export const votersDefault = 5;
const defaults = {
  voters: `${votersDefault}`,
  "replace-after": "5m",
  "leader-zone": "",
  "compact-near-quota": "off",
} as const;
type Name = keyof typeof defaults;
const names = Object.keys(defaults) as Name[];

const voterCounts = ["1", "3", "5", "7", "9"];
const replaceAfterMsMin = 1000;
const replaceAfterMsMax = 720 * 3_600_000;

const keyOf = (name: string): string => `setting:${name}`;
const textOf = (extension: Pick<ExtensionState, "get">, name: Name): string =>
  extension.get(keyOf(name)) ?? defaults[name];

export const settingRow = ({ name, value }: Setting): ExtensionRow => ({ key: keyOf(name), value });

export const compactsNearQuota = (extension: Pick<ExtensionState, "get">): boolean =>
  textOf(extension, "compact-near-quota") === "on";

/** What `quorate init` sets. With the lowest rank, it never replaces a value that an operator has set. */
export const bootstrapRow: ExtensionRow = { key: keyOf("compact-near-quota"), value: "on", rank: 0 };

export const listSettings = (extension: Pick<ExtensionState, "get">): Setting[] =>
  names.map((name) => ({ name, value: textOf(extension, name) }));

/**
 * Returns the settings among the rows of a backup, as the restored cluster begins with them. Its entries have low indexes
 * again, and must outrank them. The choice of an operator still outranks `bootstrapRow`.
 */
export const restoredSettingRows = (rows: readonly ExtensionRow[]): Required<ExtensionRow>[] =>
  rows.flatMap(({ key, value, rank = 0 }) =>
    key.startsWith(keyOf("")) ? { key, value, rank: Math.min(rank, 1) } : [],
  );

/** Returns the settings among these rows that differ from the defaults. @param base rows that change the defaults. */
export function changedSettings(rows: readonly ExtensionRow[], base: readonly ExtensionRow[] = []): Setting[] {
  const of = (all: readonly ExtensionRow[]): Pick<ExtensionState, "get"> => ({
    get: (key) => all.findLast((row) => row.key === key)?.value || undefined,
  });
  return listSettings(of([...base, ...rows])).filter(({ name, value }) => value !== textOf(of(base), name as Name));
}

function toMs(text: string): number | undefined {
  try {
    return durationMs(text);
  } catch {
    return undefined;
  }
}

export const settingsOf = (extension: Pick<ExtensionState, "get">): Settings => ({
  voters: Number(textOf(extension, "voters")),
  isVotersSet: extension.get(keyOf("voters")) !== undefined,
  replaceAfterMs: toMs(textOf(extension, "replace-after")) ?? Number.POSITIVE_INFINITY,
  leaderZone: textOf(extension, "leader-zone"),
});

function refuse(explanation: string): never {
  throw new KvError("badSetting", { explanation: `${explanation} Nothing was changed.` });
}

function checkedValue(name: Name, value: string, zones: readonly string[]): string {
  const wrong = `${name} cannot be ${quoteExcerpt(value)}.`;
  const lower = value.toLowerCase();
  switch (name) {
    case "voters":
      if (voterCounts.includes(value)) return value;
      return refuse(
        `${wrong} Allowed: ${voterCounts.join(", ")}. An even number survives no more than the odd one below it.`,
      );
    case "replace-after": {
      const ms = toMs(lower) ?? 0;
      if (lower === "never" || (ms >= replaceAfterMsMin && ms <= replaceAfterMsMax)) return lower;
      return refuse(`${wrong} Allowed: a duration from 1s to 720h with its unit, such as 30s, 5m or 1h30m, or never.`);
    }
    case "compact-near-quota":
      if (/^(on|true|yes)$/.test(lower)) return "on";
      return /^(off|false|no)$/.test(lower) ? "off" : refuse(`${wrong} Allowed: on, off.`);
    case "leader-zone": {
      if (zones.includes(value)) return value;
      if (lower === "" || lower === "none") return "";
      const allowed =
        zones.length === 0 ? "no member has a --zone, so only" : `${zones.map(quoteExcerpt).join(", ")}, or`;
      return refuse(`${wrong} Allowed: ${allowed} none.`);
    }
  }
}

/**
 * Returns the settings in the form in which they are stored.
 *
 * @param zones the zones of the members.
 * @throws KvError that names the allowed values.
 */
export function checkSettings(given: readonly Setting[], zones: readonly string[]): Setting[] {
  const allowed = `The settings are ${names.join(", ")}.`;
  if (given.length === 0) refuse(`Give at least one NAME=VALUE. ${allowed}`);
  const seen = new Set<Name>();
  return given.map((setting) => {
    const name = names.find((one) => one === cleanSetting(setting.name).toLowerCase().replaceAll("_", "-"));
    if (name === undefined) refuse(`${quoteExcerpt(setting.name)} is no setting. ${allowed}`);
    if (seen.has(name)) refuse(`${name} is given twice.`);
    seen.add(name);
    return { name, value: checkedValue(name, cleanSetting(setting.value), zones) };
  });
}
