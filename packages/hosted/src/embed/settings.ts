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

type Urls = string | readonly string[];

export interface MemberSettings {
  readonly name: string;
  /** Must survive restarts, and belong to this member alone. */
  readonly dataDir: string;
  /** The peer URL of each first member, by name. It must be the same for all of them. With data, it is ignored. */
  readonly cluster?: Readonly<Record<string, Urls>> | undefined;
  /** Client URLs of a running cluster to join, in place of `cluster`. With data, the start is an ordinary one. */
  readonly join?: Urls | undefined;
  /** With `join`: the peer URL. Default: port 2380 at the address with which this machine reaches the cluster. */
  readonly peers?: Urls | undefined;
  /** With `join`: the member, by name or ID, whose place this one takes. */
  readonly replace?: string | undefined;
  /** The URL for clients. Default: a free port at 127.0.0.1. */
  readonly clients?: Urls | undefined;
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
  /** The number of members in `cluster`. 0 with `join`. */
  readonly firstMembers: number;
  readonly hasLog: boolean;
}

/** The flags that an option sets, or that belong to a process. */
const optionOfFlag: Readonly<Record<string, string>> = {
  name: "name",
  "data-dir": "dataDir",
  zone: "zone",
  "initial-cluster": "cluster",
  "initial-advertise-peer-urls": "cluster or peers",
  "advertise-client-urls": "clients",
  "config-file": "flags",
  "log-outputs": "log",
  "log-format": "log",
  "enable-log-rotation": "log",
  "log-rotation-config-json": "log",
};

/** The server's advice names flags. Returns a sentence with their options, or an empty text. */
export function optionsIn(message: string): string {
  const named = Object.entries({ ...optionOfFlag, user: "user" })
    .filter(([flag]) => new RegExp(`--${flag}(?![\\w-])`).test(message))
    .map(([flag, option]) => `--${flag} is the option ${option}`);
  if (message.includes("`quorate join ")) named.push("quorate join is the option join");
  return named.length === 0 ? "" : ` (in startMember, ${named.join(", and ")})`;
}

function urlsOf(what: string, given: Urls): string[] {
  const urls = [given].flat().flatMap((text) => {
    checkName(what, text);
    return settingItems(text);
  });
  if (urls.length === 0) throw new InputError(`${what} is empty`);
  return urls;
}

/** Members need the scheme and the port. */
function memberUrlsOf(what: string, given: Urls): string[] {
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
    if (Object.hasOwn(optionOfFlag, name))
      throw new InputError(`an embedded member has no --${name}; use the option ${optionOfFlag[name]}`);
  }
}

function clusterFlags(name: string, cluster: Readonly<Record<string, Urls>>): string[] {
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
export function planOf(settings: MemberSettings): MemberPlan {
  const names = ["name", "dataDir", "cluster", "join", "peers", "replace", "clients", "zone", "user", "flags", "log"];
  checkNames("startMember", settings, names);
  const { dataDir, cluster, join, peers, replace, clients, zone, user, flags = [], log } = settings;
  checkName("name", settings.name);
  const name = cleanSetting(settings.name);
  checkName("dataDir", dataDir);
  checkName("dataDir", cleanSetting(dataDir));
  checkFunction("log", log);
  checkFlags(flags);
  for (const [option, value] of Object.entries({ zone, replace })) if (value !== undefined) checkName(option, value);
  if ((cluster === undefined) === (join === undefined)) {
    throw new InputError("startMember needs either cluster, for a first member, or join, for a later one");
  }
  if (clients === undefined && flags.some((flag) => /^\s*--?listen-client-urls/.test(flag))) {
    throw new InputError("--listen-client-urls also needs the option clients, the URL that clients use");
  }
  if (join === undefined && (peers !== undefined || replace !== undefined)) {
    throw new InputError("peers and replace have an effect only with join");
  }
  return {
    flags: [
      `--name=${name}`,
      `--data-dir=${resolve(cleanSetting(dataDir))}`,
      ...(zone === undefined ? [] : [`--zone=${zone}`]),
      ...(cluster === undefined ? [] : clusterFlags(name, cluster)),
      ...(peers === undefined ? [] : [`--initial-advertise-peer-urls=${memberUrlsOf("peers", peers).join()}`]),
      ...flags,
    ],
    clients: clients === undefined ? [] : memberUrlsOf("clients", clients),
    join: join === undefined ? undefined : { endpoints: urlsOf("join", join), replace, user },
    firstMembers: Object.keys(cluster ?? {}).length,
    hasLog: log !== undefined,
  };
}
