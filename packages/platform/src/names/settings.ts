/** How this machine resolves names, from resolv.conf(5), hosts(5) and nsswitch.conf(5). */
import { readFileSync } from "node:fs";
import { isIP } from "node:net";
import { hostname } from "node:os";

export interface NameSettings {
  /** Where the system looks for a name, in order, such as `files` and `dns`. Empty if that is unknown. */
  readonly sources: readonly string[];
  /** The text of the hosts file. */
  readonly hosts: string;
  readonly searchDomains: readonly string[];
  /** A name with fewer dots is first tried in the search domains. */
  readonly ndots: number;
  readonly timeoutMs: number;
  readonly attempts: number;
  /** By default, the DNS servers of the system. */
  readonly servers?: readonly string[];
}

/** A missing file is empty. */
export interface NameFacts {
  readonly resolvConf: string;
  readonly nsswitchConf: string;
  readonly hosts: string;
  readonly hostName: string;
  readonly platform: string;
  readonly env: Readonly<Record<string, string | undefined>>;
}

const wordsOf = (line: string): string[] => line.replace(/[#;].*/s, "").match(/\S+/g) ?? [];
const withoutRoot = (name: string): string => name.replace(/\.$/, "");

export function toNameSettings({ resolvConf, nsswitchConf, hosts, hostName, platform, env }: NameFacts): NameSettings {
  const lines = resolvConf.split("\n").map(wordsOf);
  const options = [...lines.filter(([first]) => first === "options").flat(), ...wordsOf(env["RES_OPTIONS"] ?? "")];
  const option = (name: string, usual: number, min: number, max: number): number => {
    const value = Number.parseInt(options.findLast((word) => word.startsWith(`${name}:`))?.split(":")[1] ?? "", 10);
    return Number.isNaN(value) ? usual : Math.min(Math.max(value, min), max);
  };
  const listed = lines.findLast(([first]) => first === "search" || first === "domain")?.slice(1);
  const domains = env["LOCALDOMAIN"]?.split(/\s+/) ?? listed ?? [hostName.replace(/^[^.]*\.?/, "")];
  // With `use-vc`, the system asks over TCP, and the network may drop UDP.
  const isKnown = platform === "linux" && resolvConf !== "" && !options.includes("use-vc");
  return {
    sources: isKnown ? wordsOf(/^\s*hosts\s*:(.*)/m.exec(nsswitchConf)?.[1] ?? "files dns") : [],
    hosts,
    searchDomains: domains.map(withoutRoot).filter((domain) => domain !== ""),
    ndots: option("ndots", 1, 0, 15),
    timeoutMs: 1000 * option("timeout", 5, 1, 30),
    attempts: option("attempts", 2, 1, 5),
  };
}

/** A file may be missing, and a sandbox may refuse each of these facts. */
function orEmpty(read: () => string): string {
  try {
    return read();
  } catch {
    return "";
  }
}

/** Reads synchronously, because all of Node's threads may be waiting for DNS or for a disk. */
export function readNameSettings(): NameSettings {
  const { platform, env } = process;
  const folder = platform === "win32" ? `${env["SystemRoot"]}/System32/drivers/etc` : "/etc";
  const read = (name: string): string => orEmpty(() => readFileSync(`${folder}/${name}`, "utf8"));
  const files = { resolvConf: read("resolv.conf"), nsswitchConf: read("nsswitch.conf"), hosts: read("hosts") };
  return toNameSettings({ ...files, hostName: orEmpty(hostname), platform, env });
}

/** Returns the complete names to ask DNS for, in order. */
export function candidatesOf(name: string, { searchDomains, ndots }: NameSettings): string[] {
  if (name.endsWith(".")) return [withoutRoot(name)];
  const searched = searchDomains.map((domain) => `${name}.${domain}`);
  return name.split(".").length > ndots ? [name, ...searched] : [...searched, name];
}

/** Returns the lines of the hosts file that have this name or address. */
export function hostsWith(word: string, { hosts }: NameSettings): { address: string; names: string[] }[] {
  const wanted = withoutRoot(word.toLowerCase());
  return hosts
    .toLowerCase()
    .split("\n")
    .filter((line) => line.includes(wanted))
    .map((line) => wordsOf(line).map(withoutRoot))
    .filter((words) => words.includes(wanted) && isIP(words[0] ?? "") !== 0)
    .map(([address = "", ...names]) => ({ address, names }));
}
