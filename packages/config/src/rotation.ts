import type { Rotation } from "@quorate/platform";
import { FlagFailure } from "./outcome.ts";
import type { FlagValues } from "./values.ts";

const defaults = { maxsize: 0, maxage: 0, maxbackups: 0, localtime: false, compress: false };
const streams = ["default", "stderr", "stdout", "systemd/journal"];

const failure = (flag: string, message: string): FlagFailure => new FlagFailure({ stage: "verify", flag, message });

function parseSettings(text: string): typeof defaults {
  const flag = "--log-rotation-config-json";
  let given: unknown;
  try {
    given = JSON.parse(text);
  } catch {
    throw failure(
      flag,
      `improperly formatted log rotation config: ${text} is not JSON; put it in single quotation marks, as in '{"maxsize": 100}'`,
    );
  }
  if (typeof given !== "object" || given === null || Array.isArray(given))
    throw failure(flag, "invalid log rotation config: it must be a JSON object");
  const settings: Record<string, unknown> = { ...defaults };
  for (const [typed, value] of Object.entries(given) as [string, unknown][]) {
    const name = typed.toLowerCase();
    // etcd replaces this one by --log-outputs.
    if (name === "filename" || value === null) continue;
    if (!Object.hasOwn(defaults, name))
      throw failure(
        flag,
        `invalid log rotation config: unknown setting "${typed}"; use ${Object.keys(defaults).join(", ")}`,
      );
    const isSwitch = typeof settings[name] === "boolean";
    if (isSwitch ? typeof value !== "boolean" : !Number.isSafeInteger(value) || (value as number) < 0) {
      throw failure(
        flag,
        `invalid log rotation config: "${typed}" must be ${isSwitch ? "true or false" : "a whole number, 0 or more"}`,
      );
    }
    settings[name] = value;
  }
  return settings as typeof defaults;
}

export const logFilesOf = (v: FlagValues): string[] => v.logOutputs.filter((output) => !streams.includes(output));

export const hasFileToRotate = (v: FlagValues): boolean =>
  logFilesOf(v).length > 0 || !["", ...streams].includes(v.auditLog);

/** Reads the flags for `--enable-log-rotation`. Undefined if there is no file to rotate. @throws FlagFailure */
export function rotationOf(v: FlagValues): Rotation | undefined {
  if (!hasFileToRotate(v)) return undefined;
  if (logFilesOf(v).length > 1) {
    throw failure(
      "--log-outputs",
      "--log-outputs requires a single file path when --log-rotate-config-json is defined",
    );
  }
  const { maxsize, maxage, maxbackups, localtime, compress } = parseSettings(v.logRotationConfigJson);
  return {
    bytesMax: (maxsize || 100) * 2 ** 20,
    ageMsMax: maxage * 86_400_000,
    backupsMax: maxbackups,
    isLocalTime: localtime,
    compresses: compress,
  };
}
