/**
 * Flags of etcd that this server does not implement. A flag that changes how a cluster starts is refused. The others
 * are accepted with a warning, so that command lines written for etcd keep working.
 */
import type { FlagProblem, Notice } from "./outcome.ts";
import type { FlagValues } from "./values.ts";

/** Flags that are refused, and what the operator can do instead. */
const refused: readonly (readonly [flag: string, isUsed: (v: FlagValues) => boolean, instead: string])[] = [
  ["discovery-srv", (v) => v.string("discovery-srv") !== "", "list the members in --initial-cluster"],
  ["discovery-endpoints", (v) => v.strings("discovery-endpoints").length > 0, "list the members in --initial-cluster"],
];

/** Flags that are accepted with a warning and have no effect. */
const withoutEffect: readonly (readonly [flag: string, isUsed: (v: FlagValues) => boolean])[] = [
  // etcd's gateway uses this certificate to call its own member. Here the gateway needs no such connection.
  ["client-cert-file", (v) => v.string("client-cert-file") !== ""],
  ["warning-unary-request-duration", (v) => v.isGiven("warning-unary-request-duration")],
  ["enable-pprof", (v) => v.bool("enable-pprof")],
  ["enable-log-rotation", (v) => v.bool("enable-log-rotation")],
  ["enable-distributed-tracing", (v) => v.bool("enable-distributed-tracing")],
  ["memory-mlock", (v) => v.bool("memory-mlock")],
  ["socket-reuse-port", (v) => v.bool("socket-reuse-port")],
];

/** Accepted without a warning and without effect: they only tune features that do not exist here. */
const withoutEffectSilently: ReadonlySet<string> = new Set([
  "backend-bbolt-freelist-type",
  "client-key-file",
  "discovery-proxy",
  "distributed-tracing-address",
  "distributed-tracing-instance-id",
  "distributed-tracing-sampling-rate",
  "distributed-tracing-service-name",
  "log-rotation-config-json",
  "metrics",
  "raft-read-timeout",
  "raft-write-timeout",
  "socket-reuse-address",
  "v2-deprecation",
]);

/** Tells whether a flag is refused, or tunes only a feature that is refused. */
export function isUnsupported(flag: string): boolean {
  return refused.some(([name]) => name === flag) || (flag.startsWith("discovery") && !hasNoEffect(flag));
}

export function hasNoEffect(flag: string): boolean {
  return withoutEffectSilently.has(flag) || withoutEffect.some(([name]) => name === flag);
}

/** Returns the first unsupported flag that must not be ignored. */
export function verifySupported(v: FlagValues): FlagProblem | undefined {
  const found = refused.find(([, isUsed]) => isUsed(v));
  if (found === undefined) return undefined;
  const [name, , instead] = found;
  return { stage: "verify", flag: `--${name}`, message: `Quorate does not support --${name}; ${instead}` };
}

/** Returns a warning for each given flag that has no effect. */
export function unsupportedNotices(v: FlagValues): Notice[] {
  const used = withoutEffect.filter(([, isUsed]) => isUsed(v));
  return used.map(([name]) => ({
    level: "warn",
    message: "the flag has no effect; Quorate accepts it only for compatibility with etcd",
    fields: { flag: `--${name}` },
  }));
}
