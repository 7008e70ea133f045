/** Flags of etcd that this server does not implement. They are accepted, so that command lines for etcd keep working. */
import type { Notice } from "./outcome.ts";
import { hasFileToRotate } from "./rotation.ts";
import type { FlagValues } from "./values.ts";

/** Flags that are accepted with a warning and have no effect. */
const withoutEffect = ["enable-pprof", "enable-distributed-tracing", "memory-mlock", "socket-reuse-port"] as const;

/** Accepted without a warning and without effect: they only tune features that do not exist here. */
const withoutEffectSilently: ReadonlySet<string> = new Set([
  "backend-bbolt-freelist-type",
  "discovery-proxy",
  "distributed-tracing-address",
  "distributed-tracing-instance-id",
  "distributed-tracing-sampling-rate",
  "distributed-tracing-service-name",
  "raft-read-timeout",
  "raft-write-timeout",
  "socket-reuse-address",
  "v2-deprecation",
]);

export function hasNoEffect(flag: string): boolean {
  return withoutEffectSilently.has(flag) || withoutEffect.some((name) => name === flag);
}

/** Returns a warning for each given flag that has no effect. */
export function unsupportedNotices(v: FlagValues): Notice[] {
  const used = withoutEffect.filter((name) => v.get(name));
  const notices = used.map(
    (name): Notice => ({
      level: "warn",
      message: "the flag has no effect; Quorate accepts it only for compatibility with etcd",
      fields: { flag: `--${name}` },
    }),
  );
  if (!v.enableLogRotation || hasFileToRotate(v)) return notices;
  const message = "the flag has no effect, because --log-outputs names no file";
  return [...notices, { level: "warn", message, fields: { flag: "--enable-log-rotation" } }];
}
