/** The metrics of the agent, each with the prefix `quorate_backup_`. */
const helps = {
  complete_timestamp_seconds: "The target has every write from before this time",
  revision: "The last revision that was shipped",
  waiting_bytes: "Memory of the revisions that wait for the target",
  snapshot_timestamp_seconds: "Time of the newest snapshot",
  holes_total: "Compactions that have removed revisions before the agent read them",
  failures_total: "Failed attempts to read the cluster or to use the target",
} as const;

export type AgentMetrics = Record<keyof typeof helps, number>;

export const newMetrics = (): AgentMetrics =>
  Object.fromEntries(Object.keys(helps).map((name) => [name, 0])) as AgentMetrics;

/** Returns the text for Prometheus. */
export function metricsText(metrics: AgentMetrics): string {
  const families = Object.entries(helps).map(([short, help]) => {
    const [name, type] = [`quorate_backup_${short}`, short.endsWith("_total") ? "counter" : "gauge"];
    return `# HELP ${name} ${help}\n# TYPE ${name} ${type}\n${name} ${metrics[short as keyof AgentMetrics]}\n`;
  });
  return families.join("");
}
