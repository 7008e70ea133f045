/** Tells that the removal of a member does not take the cluster key from its machine. */
import { usesClusterKey } from "@quorate/api";
import type { Context } from "./context.ts";

export const keptKeyWarning: string =
  "Warning: a removed machine still has the cluster key, which is root access to the cluster. Delete the file there.\n" +
  "If you no longer trust the machine, rotate the key. Begin with `quorateutl cluster-key rotate FILE --step trust`.\n";

/** Ask before the removal, which may end the only endpoint. */
export async function hasClusterKey(c: Context): Promise<boolean> {
  if (c.options.given("cluster-key")) return true;
  if (!c.options.given("cert") && !c.options.given("credentials")) return false;
  // The removal itself reports a cluster that does not answer.
  const status = await (await c.client()).clusterStatus().catch(() => undefined);
  return usesClusterKey(status?.members ?? []);
}
