/** Checks what programs pass in. Many have no type checker, or take their settings from the environment. */
import { InputError } from "./errors.ts";

/** The options of every call. */
export interface CallLimits {
  /** Ends the call with an `AbortError`. */
  readonly signal?: AbortSignal | undefined;
  /** Ends the call with a `ClientError`. Default: that of `connect()`, unless the call says otherwise. */
  readonly timeoutMs?: number | undefined;
}

/** Describes a wrong argument. Shows no objects, because they may contain secrets. */
export function describeArgument(value: unknown): string {
  if (typeof value === "string") return JSON.stringify(value.slice(0, 80));
  if (typeof value === "function") return "a function";
  if (value instanceof Promise) return "a promise; await it first";
  if (typeof value !== "object" || value === null) return String(value);
  return Array.isArray(value) ? "an array" : "an object";
}

/** @throws InputError unless `isRight`. */
export function demand(isRight: boolean, what: string, expected: string, value: unknown): asserts isRight {
  if (!isRight) throw new InputError(`${what} must be ${expected}, but is ${describeArgument(value)}`);
}

/** Refuses unknown options, because they would have no effect. */
export function checkNames(what: string, options: unknown, names: readonly string[]): void {
  const isObject = typeof options === "object" && options !== null && !Array.isArray(options);
  demand(isObject, `the options of ${what}`, "an object", options);
  if (options instanceof AbortSignal) throw new InputError(`${what} takes a signal as { signal }`);
  for (const name in options) {
    if (!names.includes(name))
      throw new InputError(`${what} has no option ${describeArgument(name)}; it has ${names.join(", ")}`);
  }
}

export const limitNames: readonly string[] = ["signal", "timeoutMs"];

/** @param names all options of the call. */
export function checkOptions(
  what: string,
  options: CallLimits | undefined,
  names: readonly string[] = limitNames,
): void {
  if (options === undefined) return;
  checkNames(what, options, names);
  const { signal, timeoutMs } = options;
  demand(signal === undefined || typeof signal?.addEventListener === "function", "signal", "an AbortSignal", signal);
  const isTime = timeoutMs === undefined || (typeof timeoutMs === "number" && timeoutMs > 0);
  demand(isTime, "timeoutMs", "a number above 0", timeoutMs);
}

/** Accepts undefined. */
export function checkInteger(what: string, value: number | undefined, min: number): void {
  demand(
    value === undefined || (Number.isSafeInteger(value) && value >= min),
    what,
    `an integer of at least ${min}`,
    value,
  );
}

/** Half a surrogate pair has no UTF-8, so it would be stored as another text. */
export function checkText(what: string, value: unknown): asserts value is string {
  demand(typeof value === "string", what, "a string", value);
  demand(!/\p{Surrogate}/u.test(value), what, "valid Unicode", value);
}

export function checkName(what: string, value: unknown): asserts value is string {
  checkText(what, value);
  if (value === "") throw new InputError(`${what} is empty`);
}

/** Accepts undefined, unless `isNeeded`. */
export function checkFunction(what: string, value: unknown, isNeeded = false): void {
  demand(typeof value === "function" || (value === undefined && !isNeeded), what, "a function", value);
}
