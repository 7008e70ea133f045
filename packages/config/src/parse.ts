/** Sets the values of flags from the command line and from variables. */
import { cleanSetting, hideSecret, quoteSetting, splitListAdvice, splitListIn, typedVariableName } from "@quorate/base";
import { toArguments } from "./command-line.ts";
import type { FlagDefinition } from "./definition.ts";
import { ValueError } from "./go-values.ts";
import { FlagFailure, type Notice } from "./outcome.ts";
import { isOfOtherProgram, variableAdvice } from "./own-variables.ts";
import { serverFlags, variableOf } from "./table.ts";
import { ownFlags } from "./table-own.ts";
import { meantText } from "./typed-value.ts";
import type { FlagValues } from "./values.ts";

function usage(flag: string, message: string): FlagFailure {
  return new FlagFailure({ stage: "usage", flag, message });
}

function set(values: FlagValues, flag: FlagDefinition, text: string): void {
  try {
    values.read(flag, text, `--${flag.name}`);
    values.etcdReadings.set(flag.name, [text]);
  } catch (error) {
    if (!(error instanceof ValueError)) throw error;
    const name = flag.name;
    const message =
      flag.kind === "bool"
        ? `invalid boolean value ${quoteSetting(text)} for -${name}: ${error.message}`
        : `invalid value ${quoteSetting(text)} for flag -${name}: ${error.message}`;
    throw usage(`--${name}`, message);
  }
}

/**
 * Stores the settings of a command line. The leftmost fault or request for help decides the outcome.
 *
 * @throws FlagFailure for an unknown or malformed flag, a missing or invalid value, or a word that is no flag.
 */
export function takeCommandLine(args: readonly string[], values: FlagValues): "taken" | "help" {
  for (const argument of toArguments(args)) {
    switch (argument.kind) {
      case "setting":
        set(values, argument.flag, argument.text);
        break;
      case "help":
        return "help";
      case "mistake":
        throw usage(argument.flag, argument.message);
      case "stray": {
        const advice = splitListIn(args) === undefined ? "" : `: ${splitListAdvice}`;
        const message = `${quoteSetting(argument.word)} is not a valid flag${advice}`;
        throw new FlagFailure({ stage: "verify", flag: argument.word, message });
      }
    }
  }
  return "taken";
}

/** Known variables that do not set a flag. */
const knownVariables: ReadonlySet<string> = new Set([
  "ETCD_CONFIG_FILE",
  "ETCD_UNSUPPORTED_ARCH",
  "ETCD_VERIFY",
  "QUORATE_PLAIN_JOURNAL",
  "QUORATE_STARTED_FILE",
  "ETCD_VERSION",
]);

type Environment = Readonly<Record<string, string | undefined>>;

/** Returns the path of the configuration file. Empty if there is none. */
export function configFilePath(env: Environment, values: FlagValues): string {
  return values.configFile || cleanSetting(env[typedVariableName(env, "ETCD_CONFIG_FILE")] ?? "");
}

const shadowed =
  "conflicting environment variable is shadowed by corresponding command-line flag (either unset environment variable or disable flag)";

/**
 * Reads the values of `ETCD_*` and `QUORATE_*` variables.
 *
 * @throws FlagFailure for a malformed value, or if one of etcd's flags and its variable are both set.
 */
export function parseVariables(env: Environment, values: FlagValues): Notice[] {
  // A member inside another program gets no variables, and should not search for hundreds of names.
  if (Object.keys(env).length === 0) return [];
  const notices: Notice[] = [];
  const special = env["ETCD_VERSION"];
  if (special !== undefined && special !== "") {
    const fields = { key: "ETCD_VERSION", value: special };
    notices.push({ level: "warn", message: "cannot set special environment variable", fields });
  }
  notices.push(...takeVariables(env, values, serverFlags));
  return [...notices, ...unknownVariables(env, true)];
}

/**
 * Reads the variables of the flags that etcd does not have. They count next to a configuration file too.
 *
 * @throws FlagFailure like `parseVariables`.
 */
export function parseOwnVariables(env: Environment, values: FlagValues): Notice[] {
  return [...takeVariables(env, values, ownFlags), ...unknownVariables(env, false)];
}

function takeVariables(env: Environment, values: FlagValues, flags: readonly FlagDefinition[]): Notice[] {
  const notices: Notice[] = [];
  const onCommandLine = new Set(values.given);
  for (const flag of flags) {
    const variable = variableOf(flag.name);
    const typedName = typedVariableName(env, variable);
    const text = env[typedName] ?? "";
    if (text === "" || knownVariables.has(variable)) continue;
    if (typedName === variable) values.etcdReadings.set(flag.name, [text]);
    if (meantText(flag, text) === "") continue;
    if (onCommandLine.has(flag.name)) {
      // Operators export `QUORATE_PEERS` for their tools, and then paste a command with `--peers`.
      if (ownFlags.includes(flag)) continue;
      const message = `${shadowed}: ${variable} and --${flag.name} are both set`;
      throw new FlagFailure({ stage: "verify", flag: `--${flag.name}`, message });
    }
    takeVariable(values, flag, variable, text);
    const fields = { "variable-name": variable, "variable-value": hideSecret(variable, text) };
    notices.push({ level: "info", message: "recognized and used environment variable", fields });
  }
  return notices;
}

/** @param readsEtcd false if a configuration file replaces etcd's variables. */
function unknownVariables(env: Environment, readsEtcd: boolean): Notice[] {
  const notices: Notice[] = [];
  const names = new Set([
    ...knownVariables,
    ...serverFlags.map(({ name }) => typedVariableName(env, variableOf(name))),
  ]);
  for (const name of Object.keys(env)) {
    if (names.has(name)) continue;
    const advice = variableAdvice(name);
    const isOfEtcd = readsEtcd && (name.trim().startsWith("ETCD_") || names.has(name.toUpperCase()));
    if (!isOfEtcd && advice === undefined) continue;
    // Other programs use the prefix too, and their values can be secrets, such as that of ETCD_ROOT_PASSWORD.
    const fields = { "environment-variable": name, ...(advice === undefined ? {} : { advice }) };
    const notice: Notice = { level: "warn", message: "unrecognized environment variable", fields };
    notices.push(isOfOtherProgram(name) ? notice : { ...notice, isMisspelt: true });
  }
  return notices;
}

function takeVariable(values: FlagValues, flag: FlagDefinition, variable: string, text: string): void {
  try {
    values.read(flag, text, variable);
  } catch (error) {
    if (!(error instanceof ValueError)) throw error;
    const message = `invalid value ${quoteSetting(text)} for ${variable}: ${error.message}`;
    throw new FlagFailure({ stage: "verify", flag: variable, message });
  }
}
