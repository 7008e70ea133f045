import { Cluster } from "./cluster.ts";
import { describe, formatSchedule, type Schedule } from "./commands.ts";
import { lastIndexOf } from "./disk.ts";
import type { Library } from "./library.ts";

/** Runs a schedule up to its first violation. */
export function replay(library: Library, { config, commands }: Schedule): Cluster {
  const cluster = new Cluster(library, config);
  for (const command of commands) cluster.run(command);
  return cluster;
}

/** Removes commands while the same violation remains. Ends after `tries` runs. */
export function shrink(failed: Cluster, tries = 3000): Cluster {
  let least = failed;
  let left = tries;
  for (let size = Math.ceil(least.commands.length / 2); size >= 1 && left > 0;) {
    const before = least;
    for (let at = least.commands.length - size; at >= 0 && left > 0; at -= size, left--) {
      const again = replay(least.library, { config: least.config, commands: least.commands.toSpliced(at, size) });
      if (again.violation === failed.violation && again.commands.length < least.commands.length) least = again;
    }
    if (least === before) size = Math.floor(size / 2);
  }
  return least;
}

/** Describes a failed schedule for people. */
export function report(failed: Cluster): string {
  const members = failed.nodes.map(({ raw, isLibrary, log, state }, at) => {
    const { voters, votersOutgoing, learners } = state.metadata.confState;
    const [now, before, others] = [voters, votersOutgoing, learners].map((ids) => ids.map((id) => failed.numberOf(id)));
    return (
      `  member ${at + 1} (${isLibrary ? "library" : "Quorate"}): ${raw.role} in term ${raw.term}, ` +
      `commit ${raw.commit} of ${lastIndexOf(log)}, ${JSON.stringify({ voters: now, outgoing: before, learners: others })}`
    );
  });
  return [
    `configuration ${JSON.stringify(failed.config)}`,
    ...failed.commands.map((command) => `  ${describe(command)}`),
    ...members,
    `  ${failed.violation}`,
    `  npm run raft-oracle -- --schedule "${formatSchedule(failed)}"`,
  ].join("\n");
}
