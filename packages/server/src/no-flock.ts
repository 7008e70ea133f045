import type { Logger } from "@quorate/base";

export function warnOfNoFlock(logger: Logger): void {
  const advice = "the lock keeps out a second Quorate, but not etcd; do not start etcd with this --data-dir meanwhile";
  logger.log("warn", "locked the data directory without flock", { advice });
}
