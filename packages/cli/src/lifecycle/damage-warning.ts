import type { RecoveryPlan } from "@quorate/machine";

/** Returns the warning of a recovery about the machines with damaged files, or false if there are none. */
export function damageWarning(waiting: RecoveryPlan["waiting"]): string | false {
  const damaged = waiting.filter(({ condition }) => condition === "damaged").map(({ name }) => name);
  return (
    damaged.length > 0 &&
    `Warning: the damaged files of ${damaged.join(", ")} may hold later writes. \`quorateutl doctor DIR\` tells that. They are quarantined, not deleted.`
  );
}
