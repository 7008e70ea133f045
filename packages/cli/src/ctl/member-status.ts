/** The command member status. */
import { alarmsOfStatuses, type ClusterStatusResponse, encodeClusterStatusResponse } from "@quorate/api";
import type { Client } from "@quorate/client";
import { CommandError, Exit } from "../io.ts";
import { clusterStatusJson, statusText } from "../print/cluster-status.ts";
import type { CtlCommand } from "./command.ts";
import { isCallFailure } from "./endpoint.ts";

/** Reads the cluster status with its alarms. Earlier releases report alarms only in etcd's status. */
async function readStatus(client: Client): Promise<ClusterStatusResponse> {
  const status = await client.clusterStatus();
  if (status.listsAlarms || !status.hasQuorum) return status;
  try {
    return { ...status, alarms: alarmsOfStatuses([await client.status()]), listsAlarms: true };
  } catch (error) {
    if (!isCallFailure(error)) throw error;
    return status;
  }
}

export const memberStatus: CtlCommand = {
  path: ["member", "status"],
  usage: "",
  help: "Shows the health of each member, and what the cluster can lose now; works without a quorum",
  options: [],
  async run(c) {
    const form = c.options.string("write-out");
    if (!["simple", "table", "json", "protobuf"].includes(form)) {
      throw new CommandError(Exit.badFeature, "unsupported output format", "Use -w simple, table, json or protobuf.");
    }
    if (c.args.length > 0) throw new CommandError(Exit.badArgs, "member status command accepts no arguments");
    const status = await c.ask(readStatus(await c.statusClient()));
    if (form === "json") c.io.out(clusterStatusJson(status));
    else if (form === "protobuf") c.io.out(encodeClusterStatusResponse(status));
    else c.io.out(c.adapt(statusText(status, { isBoxed: form === "table", endpoints: c.endpoints })));
    return Exit.success;
  },
};
