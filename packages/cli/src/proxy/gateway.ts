/** `quorate gateway start` forwards TCP connections to the members of a cluster. */
import { InvariantError } from "@quorate/base";
import type { Io } from "../io.ts";
import { nodeIo } from "../node-io.ts";
import { type Command, runTool, type Tool } from "../tool.ts";
import { gatewayOptions } from "./gateway-options.ts";
import type { GatewayContext } from "./gateway-start.ts";
import { userOption } from "./own-user.ts";

const start: Command<GatewayContext> = {
  path: ["start"],
  usage: "",
  argumentsMax: 0,
  help: "Starts the gateway",
  options: [],
  run: async (c) => await (await import("./gateway-start.ts")).startGatewayCommand(c),
};

/** A placeholder, so that `--help` need not load the client library. The gateway creates its own client. */
const connectNowhere: Io["connect"] = () => {
  throw new InvariantError("the gateway does not use this function");
};

/** Runs `quorate gateway`. `args` are the arguments after `gateway`. Returns the exit status. */
export function runGateway(args: readonly string[], io: Io = nodeIo(connectNowhere)): Promise<number> {
  const tool: Tool<GatewayContext, [...typeof gatewayOptions, typeof userOption]> = {
    name: "quorate gateway",
    summary: "Forwards TCP connections to the members of a cluster.",
    note: "",
    commands: [start],
    options: [...gatewayOptions, userOption],
    prepare: (own, given) => ({ io: own, options: given, args: ["gateway", ...args] }),
    release: async () => undefined,
  };
  return runTool(tool, args, io);
}
