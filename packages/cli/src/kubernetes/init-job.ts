/** The Job that bootstraps the cluster, as the hooks see it. */
import { hasCondition } from "./api.ts";
import { refused, type Release } from "./release.ts";

const pollMs = 1000;

/**
 * Deletes the Job if it has failed. With `helm template`, the Job has the same name at each sync, and Kubernetes never
 * runs a failed one again.
 */
export async function deleteFailedJob({ api, io }: Release, job: string): Promise<void> {
  if (!hasCondition(await api.get("jobs", job), "Failed")) return;
  await api.delete("jobs", job);
  io.out(`Deleted the failed Job ${job}, so that it runs again.\n`);
}

/** Waits for the Job. Helm's `--timeout` limits how long the user waits. */
export async function awaitJob({ api, io }: Release, job: string): Promise<void> {
  io.out(
    `Waiting for the Job ${job}. If its pod does not start, \`kubectl describe pods -l job-name=${job}\` says why.\n`,
  );
  for (; ; await io.sleep(pollMs)) {
    const found = await api.get("jobs", job);
    if (hasCondition(found, "Complete")) return;
    if (found === undefined) throw refused(`the Job ${job} does not exist`, "Repeat the upgrade.");
    if (hasCondition(found, "Failed"))
      throw refused(`the Job ${job} has failed`, `\`kubectl logs job/${job}\` says why.`);
  }
}
