/** The command member status. */
import { encodeClusterStatusResponse } from "@quorate/api";
import { CommandError, Exit } from "../io.ts";
import { clusterStatusJson, statusText } from "../print/cluster-status.ts";
import type { CtlCommand } from "./command.ts";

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
    const status = await c.ask((await c.statusClient()).clusterStatus());
    if (form === "json") c.io.out(clusterStatusJson(status));
    else if (form === "protobuf") c.io.out(encodeClusterStatusResponse(status));
    else c.io.out(c.adapt(statusText(status, { isBoxed: form === "table", endpoints: c.endpoints })));
    return Exit.success;
  },
};
