/** `quorate grpc-proxy start` forwards gRPC calls to a cluster. */
import { InvariantError } from "@quorate/base";
import type { Io } from "../io.ts";
import { nodeIo } from "../node-io.ts";
import { type Command, runTool, type Tool } from "../tool.ts";
import { inertProxyOptions, proxyOptions } from "./grpc-proxy-options.ts";
import type { ProxyCommandContext } from "./grpc-proxy-start.ts";
import { userOption } from "./own-user.ts";

const start: Command<ProxyCommandContext> = {
  path: ["start"],
  usage: "",
  argumentsMax: 0,
  help: "Starts the proxy",
  options: [],
  run: async (c) => await (await import("./grpc-proxy-start.ts")).startGrpcProxyCommand(c),
};

/** A placeholder, so that `--help` need not load the client library. The proxy creates its own client. */
const connectNowhere: Io["connect"] = () => {
  throw new InvariantError("the proxy does not use this function");
};

/** Runs `quorate grpc-proxy`. `args` are the arguments after `grpc-proxy`. Returns the exit status. */
export function runGrpcProxy(args: readonly string[], io: Io = nodeIo(connectNowhere)): Promise<number> {
  const options = [...proxyOptions, userOption, ...inertProxyOptions];
  const tool: Tool<ProxyCommandContext, typeof options> = {
    name: "quorate grpc-proxy",
    summary: "Forwards gRPC calls to a cluster. Watches and renewals of many clients share one stream.",
    note: "",
    commands: [start],
    options,
    prepare: (own, given) => ({ io: own, options: given }),
    release: async () => undefined,
  };
  return runTool(tool, args, io);
}
