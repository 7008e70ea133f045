/** Turns the command line into a configuration, or into the reasons for a refusal. */
import { errorText, invariant } from "@quorate/base";
import { buildConfig } from "./build.ts";
import { commentsInPaths } from "./commented-path.ts";
import { placeInFile, parseConfigFile, type YamlParser } from "./config-file.ts";
import { droppedProblem, restrictionsInFlags, restrictionsInVariables } from "./dropped-restrictions.ts";
import { type FindMember, keepEtcdLocation } from "./etcd-location.ts";
import { helpText } from "./help.ts";
import { FlagFailure, type FlagProblem, type Notice, type ServerCommand } from "./outcome.ts";
import { configFilePath, parseOwnVariables, parseVariables, takeCommandLine } from "./parse.ts";
import { findFlag, serverFlags, variableOf } from "./table.ts";
import { ownFlags } from "./table-own.ts";
import { unsupportedNotices } from "./unsupported.ts";
import { defaultValues, type FlagValues } from "./values.ts";
import { advertiseMissing, verify, verifyOlderNames } from "./verify.ts";
import { type FileProblem, tlsNotices, verifyTls } from "./verify-start.ts";

/** The flags from all sources, before they are checked. */
export type GivenFlags = Omit<FlagValues, "given" | "etcdReadings" | "notices" | "read" | "give" | "put"> & {
  warn(message: string): void;
};

/** Sets flags that follow from others. Returns the flag that is missing, and why, if there is one. */
export type CompleteFlags = (flags: GivenFlags) => Pick<FlagProblem, "flag" | "message"> | undefined;

/** Refuses the flags of `quorate start` in another start mode, which could bootstrap a cluster. */
export const withoutStart: CompleteFlags = (flags) => {
  const name = (["peers", "cluster-key", "certificate-hosts", "rejoin-removed", "insecure", "standby"] as const).find(
    (one) => flags.isGiven(one),
  );
  const message = `--${name} has an effect only with \`quorate start\`; write start as the first argument`;
  return name === undefined ? undefined : { flag: `--${name}`, message };
};

/** Access to the environment of the process. */
export interface FlagEnvironment {
  readonly variables: Readonly<Record<string, string | undefined>>;
  /** Throws an error with the operating system's text, for example `open x: no such file or directory`. */
  readonly readFile: (path: string) => string;
  readonly fileProblem: FileProblem;
  readonly findMember: FindMember;
  /** Required if a configuration file is given. */
  readonly parseYaml: YamlParser | undefined;
  readonly completeFlags?: CompleteFlags | undefined;
}

function complete(values: FlagValues, completeFlags: CompleteFlags, notices: Notice[]): void {
  const warn = (message: string): void => void notices.push({ level: "warn", message, fields: {} });
  const problem = completeFlags(Object.assign(values, { warn }));
  if (problem !== undefined) throw new FlagFailure({ stage: "verify", ...problem });
}

function refused(problems: readonly FlagProblem[], notices: readonly Notice[]): ServerCommand {
  const first = problems[0] as FlagProblem;
  return { kind: "refused", problems, notices, exitCode: first.stage === "usage" ? 2 : 1 };
}

function readConfigFile(path: string, values: FlagValues, env: FlagEnvironment): ReturnType<typeof parseConfigFile> {
  let text: string;
  try {
    text = env.readFile(path);
  } catch (error) {
    const message = errorText(error);
    throw new FlagFailure({ stage: "verify", flag: "--config-file", message });
  }
  const { parseYaml } = env;
  invariant(parseYaml !== undefined, "reading a configuration file needs a YAML parser");
  const file = parseConfigFile({ path, text, parseYaml }, values);
  const message = "read the configuration file; it replaces etcd's flags and their variables";
  file.notices.push({ level: "info", message, fields: { path } });
  return file;
}

/** Returns how to write a flag so that it counts. @param path of the configuration file, or empty. */
function spelling(flag: string, path: string): string {
  if (path !== "")
    return `write it as ${placeInFile(flag)} in ${path}, which replaces etcd's flags and their variables`;
  return findFlag(flag) === undefined
    ? `write it as ${placeInFile(flag)} in a file for --config-file`
    : `write it as ${variableOf(flag)}`;
}

function isSameFile(a: string, b: string, env: FlagEnvironment): boolean {
  const isReadable = (path: string): boolean => path !== "" && env.fileProblem(path) === undefined;
  return a === b || (isReadable(a) && isReadable(b) && env.readFile(a) === env.readFile(b));
}

/** Applies the values of older flags to the newer ones, and collects the warnings about them. */
function applyOlderNames(values: FlagValues): Notice[] {
  const notices: Notice[] = [];
  for (const flag of serverFlags) {
    if (!values.isGiven(flag)) continue;
    if (flag.replacement !== undefined) values.put({ name: flag.replacement }, values.get(flag));
    if (flag.gate !== undefined) {
      const gates = new Map(values.featureGates);
      values.put("feature-gates", gates.set(flag.gate, values.get(flag) === true));
    }
    if (flag.deprecation !== undefined) notices.push({ level: "warn", message: flag.deprecation, fields: {} });
  }
  if (values.debug) values.put("log-level", "debug");
  return notices;
}

function configNotices(values: FlagValues): Notice[] {
  const notices: Notice[] = [];
  const add = (level: Notice["level"], message: string, fields: Notice["fields"] = {}): void => {
    notices.push({ level, message, fields });
  };
  // One port is the default of `quorate start`. With etcd's flags, a member warns where etcd does.
  if (values.listenClientHttpUrls.length === 0 && values.peers === "") {
    add("warn", "HTTP and gRPC clients share a port; --listen-client-http-urls separates them");
  }
  for (const flag of ["listen-peer-urls", "listen-client-urls"] as const) {
    if (values.get(flag).length === 0) add("warn", `--${flag} is empty, so nobody can connect; set at least one URL`);
  }
  const name = values.name;
  if (name === "default") {
    add("warn", "this member has the default name; give each member its own --name", { name });
  }
  for (const flag of ["raft-read-timeout", "raft-write-timeout"] as const) {
    if (values.get(flag) < 5000) add("info", `${flag} increased to minimum value: 5s`);
  }
  if (values.dataDir === "") {
    add("warn", "'data-dir' was empty; using default", { "data-dir": `${name}.etcd` });
  }
  const cost = values.bcryptCost;
  if (cost < 4 || cost > 31) {
    add("warn", "--bcrypt-cost is out of range; using the default", { given: cost, min: 4, max: 31, default: 10 });
  }
  return notices;
}

function load(args: readonly string[], env: FlagEnvironment, notices: Notice[]): ServerCommand {
  const values = defaultValues();
  if (takeCommandLine(args, values) === "help") return { kind: "help", stdout: helpText() };
  if (values.version) return { kind: "version" };
  const path = configFilePath(env.variables, values);
  let used = values;
  const restrictions = restrictionsInVariables(env.variables);
  if (path === "") notices.push(...parseVariables(env.variables, values));
  else {
    used = defaultValues();
    const file = readConfigFile(path, used, env);
    notices.push(...file.notices);
    restrictions.push(...restrictionsInFlags(values), ...file.restrictions);
    // An operator adds `--restored` to the usual command for one start. Ignoring it could lose writes.
    notices.push(...parseOwnVariables(env.variables, values));
    for (const flag of ownFlags) if (values.isGiven(flag)) used.give(flag, values.get(flag));
    if (!values.isGiven("config-file") && env.variables["ETCD_CONFIG_FILE"] === undefined) {
      // The name of the variable has stray characters, so etcd uses the flags and the other variables.
      used.etcdReadings.clear();
      for (const { name } of serverFlags) {
        const text = values.etcdReadings.get(name)?.[0] ?? env.variables[variableOf(name)] ?? "";
        if (text !== "") used.etcdReadings.set(name, [text]);
      }
    }
  }
  complete(used, env.completeFlags ?? withoutStart, notices);
  notices.push(...used.notices, ...keepEtcdLocation(used, env.findMember));
  const conflicts = [...verifyOlderNames(used), ...commentsInPaths(used, env.findMember)];
  notices.push(...applyOlderNames(used));
  const problems = [...conflicts, ...verify(used, path === "" ? "flags" : "file")];
  if (problems.length > 0) {
    if (problems.some((problem) => problem.message === advertiseMissing)) {
      notices.push({
        level: "warn",
        message: "advertise client URLs are not set",
        fields: { error: advertiseMissing },
      });
    }
    return refused(problems, notices);
  }
  notices.push(...configNotices(used));
  notices.push(...unsupportedNotices(used));
  const config = buildConfig(used);
  const settings = { values: used, config, isSameFile: (a: string, b: string) => isSameFile(a, b, env) };
  const tls =
    verifyTls(config, env.fileProblem) ?? droppedProblem(restrictions, settings, (flag) => spelling(flag, path));
  if (tls !== undefined) return refused([tls], notices);
  notices.push(...tlsNotices(config));
  return { kind: "serve", config, notices };
}

/**
 * Reads the server's command line, variables and configuration file, and checks everything that can be checked before
 * the start. `--initial-cluster` is checked later, because a member with a WAL ignores it.
 *
 * @param args without the program's name.
 */
export function loadServerConfig(args: readonly string[], env: FlagEnvironment): ServerCommand {
  const notices: Notice[] = [];
  try {
    return load(args, env, notices);
  } catch (error) {
    if (error instanceof FlagFailure) return refused([error.problem], notices);
    throw error;
  }
}
