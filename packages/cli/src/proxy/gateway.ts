/** `quorate gateway start` forwards TCP connections to the members of a cluster. */
import { InvariantError } from "@quorate/base";
import { CommandError, Exit, type Io } from "../io.ts";
import { nodeIo } from "../node-io.ts";
import type { Option } from "../pflag.ts";
import { type Command, runTool, type Tool } from "../tool.ts";
import type { GatewayContext } from "./gateway-start.ts";
import { userOption } from "./own-user.ts";

const options: readonly Option[] = [
  { name: "listen-addr", kind: "string", fallback: "127.0.0.1:23790", help: "Address for clients" },
  {
    name: "endpoints",
    kind: "list",
    fallback: "127.0.0.1:2379",
    help: "Addresses of members, separated by commas. The gateway learns those of the others",
  },
  { name: "discovery-srv", kind: "string", fallback: "", help: "Domain whose SRV records name the members" },
  {
    name: "discovery-srv-name",
    kind: "string",
    fallback: "",
    help: "Suffix of the service in the SRV records: _etcd-client-ssl-SUFFIX._tcp",
  },
  {
    name: "insecure-discovery",
    kind: "bool",
    fallback: "false",
    help: "Use all SRV records, also without a certificate that is valid for the domain",
  },
  {
    name: "trusted-ca-file",
    kind: "string",
    fallback: "",
    help: "CA of the members, to check SRV records and to read the member list",
  },
  {
    name: "retry-delay",
    kind: "duration",
    fallback: "1m0s",
    help: "Interval at which the gateway dials endpoints that did not accept a connection",
  },
  {
    name: "credentials",
    kind: "string",
    fallback: "",
    help: "Folder from quorateutl cluster-key issue, to read the member list. Clients need their own",
  },
  userOption,
];

const start: Command<GatewayContext> = {
  path: ["start"],
  usage: "",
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
  const tool: Tool<GatewayContext> = {
    name: "quorate gateway",
    summary: "Forwards TCP connections to the members of a cluster.",
    note: "",
    commands: [start],
    options,
    prepare: (own, given, words) => {
      const [word] = words;
      if (word !== undefined) throw new CommandError(Exit.error, `unexpected argument ${JSON.stringify(word)}`);
      return { io: own, options: given, args: ["gateway", ...args] };
    },
    release: async () => undefined,
  };
  return runTool(tool, args, io);
}
