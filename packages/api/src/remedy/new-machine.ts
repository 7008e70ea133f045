/**
 * Turns a command line of `quorate start` into the steps for deploy/quorate.service. Run by root, that line would leave
 * files that the user of the unit cannot read.
 */
import { shellCommand } from "../advice.ts";
import type { MemberHealth } from "../gen/quorate.gen.ts";
import { usesQuorateStart } from "./machine.ts";

export const unitSettingsFile = "/etc/quorate/member.env";
export const enableUnit = "systemctl enable --now quorate";

/** The advised flags that etcd lacks. Their variables begin with `QUORATE_`. */
const ownFlagNames: readonly string[] = ["peers", "cluster-key", "insecure", "zone"];

/** Only the member that has made a status is sure to tell this, so it stands for all. */
export const usesUnit = (rows: readonly MemberHealth[]): boolean => rows.some(({ isUnderUnit }) => isUnderUnit);

/** Tells whether a new machine needs `unitSteps`, and no command line. */
export const startsByUnit = (rows: readonly MemberHealth[]): boolean => usesUnit(rows) && usesQuorateStart(rows);

function flagValues(words: readonly string[]): Map<string, string> {
  const values = new Map<string, string>();
  for (let at = words.findIndex((word) => word.startsWith("--")); at >= 0 && at < words.length; at++) {
    const [, name = "", attached] = /^--([^=]*)(?:=(.*))?$/s.exec(words[at] ?? "") ?? [];
    const isSwitch = /^insecure$|auto-tls$|cert-auth$/.test(name);
    values.set(name, attached ?? (isSwitch ? "true" : (words[++at] ?? "")));
  }
  return values;
}

/** Returns a line for systemd's `EnvironmentFile=`. */
function settingLine([flag, value]: readonly [string, string]): string {
  const variable = `${ownFlagNames.includes(flag) ? "QUORATE" : "ETCD"}_${flag.toUpperCase().replaceAll("-", "_")}`;
  return `${variable}=${/^[\w@%+=:,./[\]-]*$/.test(value) ? value : `"${value.replaceAll(/["\\$`]/g, "\\$&")}"`}`;
}

/** Returns the steps on a new machine, for root. @param words a command line of `quorate start`. */
export function unitSteps(words: readonly string[]): { clause: string; note?: string; run: string }[] {
  const values = flagValues(words);
  const key = values.get("cluster-key") ?? "";
  // The file of the package names a key, and the last line counts.
  const lines = [...values.set("cluster-key", key)].map(settingLine);
  const files = [...new Set([...values].flatMap(([flag, path]) => (flag.endsWith("-file") ? path : [])))];
  const ofKey = {
    clause: "copy the cluster key there as cluster.pem, and give it to the user quorate",
    run: shellCommand("install", "-D", "-m", "600", "-o", "quorate", "cluster.pem", key),
  };
  const ofFiles = {
    clause: "give it its own certificates, which the user quorate must own",
    run: shellCommand("chown", "quorate", ...files),
  };
  return [
    {
      clause: "install Quorate on a new machine, and write its settings as root",
      note: "Add the other settings of the members.",
      run: `${shellCommand("printf", "%s\\n", ...lines)} >> ${unitSettingsFile}`,
    },
    ...(key === "" ? [] : [ofKey]),
    ...(files.length === 0 ? [] : [ofFiles]),
    { clause: "start its unit, which keeps trying if this command times out", run: enableUnit },
  ];
}

/** Returns the same steps as the lines of a script. */
export const unitScript = (words: readonly string[]): string =>
  unitSteps(words)
    .map(({ run }) => run)
    .join("\n");

/** Precedes `unitScript`. */
export const unitScriptIntro = (name: string): string =>
  `Install Quorate on the machine of ${name}, and copy the cluster key there as cluster.pem, or its certificates. Then run this as root, with your other settings:`;
