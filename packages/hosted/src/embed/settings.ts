/** The options of `startMember`, and their flags. */
import { checkFunction, checkName, checkNames, demand } from "@quorate/client/input";
import { resolve } from "node:path";
import { cleanSetting, settingItems } from "@quorate/base";
import { InputError, type User } from "@quorate/client";

/** One line of the log, with the fields of etcd's. */
export interface LogRecord {
  readonly level: "debug" | "info" | "warn" | "error" | "fatal";
  /** ISO 8601, in UTC. */
  readonly ts: string;
  readonly msg: string;
  readonly [field: string]: unknown;
}

export type StopReason = "removed" | "fatal" | "closed";

export type UrlsSetting = string | readonly string[];

/** How the members know each other. */
export interface ClusterAccess {
  /** The path of the file from `quorateutl cluster-key new`. */
  readonly clusterKey?: string | undefined;
  /** No TLS: everyone who reaches the ports has all rights. */
  readonly insecure?: boolean | undefined;
}

export interface MemberSettings extends ClusterAccess {
  readonly name: string;
  /** Must survive restarts, and belong to this member alone. */
  readonly dataDir: string;
  /** The peer URL of each first member, by name. It must be the same for all of them. With data, it is ignored. */
  readonly cluster?: Readonly<Record<string, UrlsSetting>> | undefined;
  /** Client URLs of a running cluster to join, in place of `cluster`. With data, the start is an ordinary one. */
  readonly join?: UrlsSetting | undefined;
  /**
   * Hosts, `host:port` or peer URLs of members, as for `quorate start`. The member then never bootstraps a cluster: `init`
   * does. With `join`, it is another name for `peerUrl`.
   */
  readonly peers?: UrlsSetting | undefined;
  /** Where the others reach this member. Default: its entry in `peers`, or the address from which it reaches them. */
  readonly peerUrl?: UrlsSetting | undefined;
  /** With `join`: the member, by name or ID, whose place this one takes. */
  readonly replace?: string | undefined;
  /** The URL for clients. Default: a free port at 127.0.0.1. */
  readonly clients?: UrlsSetting | undefined;
  readonly zone?: string | undefined;
  /** For `client()`, and for `join`, which needs the role `root`. */
  readonly user?: User | undefined;
  /** Further flags of `quorate --help`, such as `--memory-limit=384MiB` or those for TLS. */
  readonly flags?: readonly string[] | undefined;
  /** Receives the log. Without it, nothing is logged. */
  readonly log?: ((record: LogRecord) => unknown) | undefined;
}

/** The checked settings, for the thread. */
export interface MemberPlan {
  readonly flags: readonly string[];
  /** Empty for a free port. */
  readonly clients: readonly string[];
  readonly join:
    | { readonly endpoints: readonly string[]; readonly replace: string | undefined; readonly user: User | undefined }
    | undefined;
  /** It starts as with `quorate start`. */
  readonly hasSeedPeers: boolean;
  readonly hasKey: boolean;
  /** The number of members in `cluster`, or 0. */
  readonly firstMembers: number;
  readonly hasLog: boolean;
}

/** The flags that an option sets, or that belong to a process. */
const optionOfFlag: Readonly<Record<string, string>> = {
  name: "name",
  "data-dir": "dataDir",
  zone: "zone",
  "initial-cluster": "cluster",
  "initial-advertise-peer-urls": "cluster or peerUrl",
  peers: "peers",
  "cluster-key": "clusterKey",
  insecure: "insecure",
  "advertise-client-urls": "clients",
  "config-file": "flags",
  "log-outputs": "log",
  "log-format": "log",
  "enable-log-rotation": "log",
  "log-rotation-config-json": "log",
};

/** The server's advice names flags. Returns a sentence with their options, or an empty text. */
export function optionsIn(message: string, call = "startMember"): string {
  const named = Object.entries({ ...optionOfFlag, user: "user" })
    .filter(([flag]) => new RegExp(`--${flag}(?![\\w-])`).test(message))
    .map(([flag, option]) => `--${flag} is the option ${option}`);
  if (message.includes("`quorate join ")) named.push("quorate join is the option join");
  return named.length === 0 ? "" : ` (in ${call}, ${named.join(", and ")})`;
}

function urlsOf(what: string, given: UrlsSetting): string[] {
  const urls = [given].flat().flatMap((text) => {
    checkName(what, text);
    return settingItems(text);
  });
  if (urls.length === 0) throw new InputError(`${what} is empty`);
  return urls;
}

/** Members need the scheme and the port. */
function memberUrlsOf(what: string, given: UrlsSetting): string[] {
  return urlsOf(what, given).map((url) => {
    demand(
      /^(https?:\/\/[^/]+:\d+\/?|unixs?:.+)$/.test(url),
      what,
      'a URL with a port, such as "http://10.0.0.1:2380"',
      url,
    );
    return url.replace(/(?<=:\d+)\/$/, "");
  });
}

function checkFlags(flags: readonly string[]): void {
  demand(Array.isArray(flags), "flags", 'an array such as ["--memory-limit=384MiB"]', flags);
  for (const flag of flags as readonly string[]) {
    demand(typeof flag === "string", "a flag", "a string", flag);
    const name = /^\s*--?([\w-]+)/.exec(flag)?.[1] ?? "";
    if (name === "audit-log") throw new InputError("an embedded member has no --audit-log");
    if (Object.hasOwn(optionOfFlag, name))
      throw new InputError(`an embedded member has no --${name}; use the option ${optionOfFlag[name]}`);
  }
}

function clusterFlags(name: string, cluster: Readonly<Record<string, UrlsSetting>>): string[] {
  const isObject = typeof cluster === "object" && cluster !== null && !Array.isArray(cluster);
  demand(isObject, "cluster", "an object of names and peer URLs", cluster);
  const members = Object.entries(cluster).map(([other, urls]) => {
    demand(/^[^,=]+$/.test(other), "a name in cluster", "a text without commas and equals signs", other);
    return [cleanSetting(other), memberUrlsOf(`the peer URL of ${other}`, urls)] as const;
  });
  const own = members.find(([other]) => other === name)?.[1];
  demand(own !== undefined, "name", `one of the names in cluster (${Object.keys(cluster).join(", ")})`, name);
  const all = members.flatMap(([other, urls]) => urls.map((url) => `${other}=${url}`));
  return [`--initial-advertise-peer-urls=${own.join()}`, `--initial-cluster=${all.join()}`];
}

/** @throws InputError */
export function accessOf(
  peers: UrlsSetting,
  { clusterKey, insecure = false }: ClusterAccess,
): { readonly peers: string; readonly clusterKey: string; readonly isInsecure: boolean } {
  demand(typeof insecure === "boolean", "insecure", "true or false", insecure);
  // No message may quote the key.
  if (clusterKey !== undefined && (typeof clusterKey !== "string" || /^\s*$|-----BEGIN/.test(clusterKey)))
    throw new InputError("clusterKey must be the path of the file, not its content");
  const path = clusterKey === undefined ? "" : resolve(cleanSetting(clusterKey));
  return { peers: urlsOf("peers", peers).join(), clusterKey: path, isInsecure: insecure };
}

/** The three ways to start, each with the options that have no effect there. The first one that is given counts. */
const uselessWith = {
  cluster: ["join", "peers", "peerUrl", "replace", "clusterKey", "insecure"],
  join: ["clusterKey", "insecure"],
  peers: ["replace"],
} as const;

function checkStartMode(settings: MemberSettings): void {
  const isGiven = (option: keyof MemberSettings): boolean => settings[option] !== undefined;
  const mode = (["cluster", "join", "peers"] as const).find(isGiven);
  if (mode === undefined) throw new InputError("startMember needs peers, or else cluster or join");
  const useless = uselessWith[mode].find(isGiven);
  if (useless !== undefined) throw new InputError(`${useless} has no effect with ${mode}`);
  if (mode === "join" && isGiven("peers") && isGiven("peerUrl"))
    throw new InputError("with join, peers is another name for peerUrl; leave one out");
}

/** Returns the flags with which the member finds its cluster, and is found. */
function peerFlags(name: string, settings: MemberSettings): string[] {
  const { cluster, join, peers, peerUrl } = settings;
  if (cluster !== undefined) return clusterFlags(name, cluster);
  const [option, own] = join !== undefined && peers !== undefined ? ["peers", peers] : ["peerUrl", peerUrl];
  const flags = own === undefined ? [] : [`--initial-advertise-peer-urls=${memberUrlsOf(option, own).join()}`];
  if (join !== undefined || peers === undefined) return flags;
  const access = accessOf(peers, settings);
  return [...flags, `--peers=${access.peers}`, `--cluster-key=${access.clusterKey}`, `--insecure=${access.isInsecure}`];
}

/** @throws InputError */
export function memberPlanOf(settings: MemberSettings): MemberPlan {
  const names = ["name", "dataDir", "cluster", ...uselessWith.cluster, "clients", "zone", "user", "flags", "log"];
  checkNames("startMember", settings, names);
  const { dataDir, cluster, join, replace, clients, zone, user, flags = [], log } = settings;
  checkName("name", settings.name);
  const name = cleanSetting(settings.name);
  checkName("dataDir", dataDir);
  checkName("dataDir", cleanSetting(dataDir));
  checkFunction("log", log);
  checkFlags(flags);
  for (const [option, value] of Object.entries({ zone, replace })) if (value !== undefined) checkName(option, value);
  checkStartMode(settings);
  if (clients === undefined && flags.some((flag) => /^\s*--?listen-client-urls/.test(flag))) {
    throw new InputError("--listen-client-urls also needs the option clients, the URL that clients use");
  }
  return {
    flags: [
      `--name=${name}`,
      `--data-dir=${resolve(cleanSetting(dataDir))}`,
      ...(zone === undefined ? [] : [`--zone=${zone}`]),
      ...peerFlags(name, settings),
      ...flags,
    ],
    clients: clients === undefined ? [] : memberUrlsOf("clients", clients),
    join: join === undefined ? undefined : { endpoints: urlsOf("join", join), replace, user },
    hasSeedPeers: cluster === undefined && join === undefined,
    hasKey: settings.clusterKey !== undefined,
    firstMembers: Object.keys(cluster ?? {}).length,
    hasLog: log !== undefined,
  };
}
