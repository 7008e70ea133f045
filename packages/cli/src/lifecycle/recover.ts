/** The command `quorate recover`. */
import { escapeControls, hexId } from "@quorate/base";
import { planRecovery, recoverCluster, type RecoveryPlan } from "@quorate/machine";
import { confirm } from "../confirm.ts";
import { Exit } from "../io.ts";
import { columns } from "../print/table.ts";
import { type Command, defineCommand } from "../tool.ts";
import { damageWarning } from "./damage-warning.ts";
import { runKeep } from "./keep.ts";
import { type LifecycleContext, recoverOptions } from "./context.ts";

function rowsOf({ kind, from, survivors, trusted, missing, waiting }: RecoveryPlan): string[][] {
  const outcome = kind === "force" ? "is EVICTED" : "stays a member, but is NOT WAITED FOR";
  return [
    ...survivors.map((one) => {
      const { name, id, lastIndex, lastTerm, revision } = one.handshake;
      const role = one === from ? "has the newest log, and continues" : "stays, and catches up";
      const holds = `entry ${lastIndex} of term ${lastTerm}, revision ${revision}`;
      return [name, hexId(id), holds, trusted.includes(one) ? `${role}; its copy is trusted` : role];
    }),
    ...missing.map(({ name, id }) => [name || "-", hexId(id), "unknown", outcome]),
    ...waiting.map(({ name, condition }) => {
      const next =
        condition === "ended"
          ? "joins, unless it was removed"
          : "joins as a new member, if its --peers has one that stays";
      return [name, "-", condition === "empty" ? "nothing" : `${condition} files`, next];
    }),
  ];
}

function planText(plan: RecoveryPlan): string {
  const { kind, from, missing, waiting } = plan;
  const names = missing.map(({ name, id }) => name || hexId(id)).join(", ");
  const way = kind === "force" ? "forces a smaller cluster" : "trusts a copy, and removes nobody";
  const notes = [
    `Writes that ${from.handshake.name} lacks are lost. It has those up to revision ${from.handshake.revision} at least.`,
    "The revision jumps, so all watchers read again.",
    damageWarning(waiting),
    missing.length > 0 &&
      `Warning: members that are only cut off go on writing until they meet this cluster. One branch then stops, and waits for your choice with --keep. Make sure that these do not run: ${names}. If you can start them with their data, do that instead.`,
  ].flatMap((line) => (line === false ? [] : `${escapeControls(line)}\n`));
  const table = columns([["NAME", "ID", "HOLDS", "PLAN"], ...rowsOf(plan).map((row) => row.map(escapeControls))]);
  return `Cluster ${hexId(from.handshake.clusterId)} has no quorum. This plan ${way}.\n\n${table}\n${notes.join("")}`;
}

export const recoverSubcommand: Command<LifecycleContext> = defineCommand({
  path: ["recover"],
  usage: "",
  help: "Continues a cluster that has lost its quorum for good, from the running member with the newest log",
  options: recoverOptions,
  async run(c) {
    if (c.options.given("keep")) {
      await runKeep(c);
      return Exit.success;
    }
    const timeoutMs = c.options.timeout;
    const plan = await planRecovery(c.ports, timeoutMs, (silent) =>
      c.io.err(`Asking again for up to ${timeoutMs / 1000} s (--timeout): ${escapeControls(silent)}\n`),
    );
    c.io.out(planText(plan));
    await confirm(c);
    c.io.out(`\nThe cluster serves again, at revision ${await recoverCluster(c.ports, plan, timeoutMs)}.\n`);
    return Exit.success;
  },
});
