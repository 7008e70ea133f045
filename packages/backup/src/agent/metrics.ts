/** The metrics of the agent, each with the prefix `quorate_backup_`. */
const helps = {
  complete_timestamp_seconds: "The target has every write from before this time",
  revision: "The last revision that was shipped",
  waiting_bytes: "Memory of the revisions that wait for the target",
  snapshot_timestamp_seconds: "Time of the newest snapshot",
  snapshot_overdue: "1 while a snapshot is due, and the last attempt has failed",
  held_histories: "Timelines that the cluster has left, and that wait for an operator",
  shortening_wait_seconds: "Time until a shorter --keep deletes a part of the backup, or 0 if none waits",
  holes_total: "Times that the agent could not read revisions, and has continued with a snapshot",
  failures_total: "Failed attempts to read the cluster or to use the target",
} as const;

export type AgentMetrics = Record<keyof typeof helps, number>;

export const newMetrics = (): AgentMetrics =>
  Object.fromEntries(Object.keys(helps).map((name) => [name, 0])) as AgentMetrics;

/** Returns the text for Prometheus. */
export function metricsText(metrics: AgentMetrics): string {
  const families = Object.entries(helps).map(([short, help]) => {
    const name = `quorate_backup_${short}`;
    const type = short.endsWith("_total") ? "counter" : "gauge";
    return `# HELP ${name} ${help}\n# TYPE ${name} ${type}\n${name} ${metrics[short as keyof AgentMetrics]}\n`;
  });
  return families.join("");
}
