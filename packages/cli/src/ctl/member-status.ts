/** The command member status. */
import { encodeClusterStatusResponse } from "@quorate/api";
import { CommandError, Exit } from "../io.ts";
import { clusterStatusJson, statusText } from "../print/cluster-status.ts";
import type { CtlCommand } from "./command.ts";
import type { Context } from "./context.ts";
import { tlsFileFlags, userName } from "./credentials.ts";

/** Returns the options that an advised command needs to connect like this one. It leaves out passwords. */
function tlsOptions({ options }: Context): string[] {
  const files = tlsFileFlags.filter((name) => options.string(name) !== "");
  const skip = options.bool("insecure-skip-tls-verify") ? ["--insecure-skip-tls-verify"] : [];
  const user = userName(options) === "" ? [] : ["--user", userName(options)];
  return [...user, ...files.flatMap((name) => [`--${name}`, options.string(name)]), ...skip];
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
    const status = await c.ask((await c.statusClient()).clusterStatus());
    if (form === "json") c.io.out(clusterStatusJson(status));
    else if (form === "protobuf") c.io.out(encodeClusterStatusResponse(status));
    else c.io.out(statusText(status, { isBoxed: form === "table", endpoints: c.endpoints, options: tlsOptions(c) }));
    return Exit.success;
  },
};
