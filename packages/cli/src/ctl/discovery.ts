import { silentLogger } from "@quorate/base";
import { searchSrv } from "@quorate/platform";
import { discoverSrvEndpoints, GatewayError } from "@quorate/proxy";
import { CommandError, Exit, type Io } from "../io.ts";
import type { CtlOptions } from "./global-options.ts";

/** Returns the endpoints of `--discovery-srv`. Their certificates are verified when the client connects. */
export async function discoverEndpoints(io: Io, options: CtlOptions): Promise<string[]> {
  const discovery = {
    domain: options.discoverySrv,
    serviceName: options.discoverySrvName,
    isInsecure: true,
  };
  const found = await discoverSrvEndpoints(discovery, {
    resolveSrv: searchSrv,
    verify: () => Promise.resolve(),
    logger: silentLogger,
  }).catch((error: unknown) => {
    throw error instanceof GatewayError ? new CommandError(Exit.error, error.message) : error;
  });
  return found.flatMap(({ url }) => {
    if (options.insecureDiscovery || url.startsWith("https:")) return url;
    io.err(`ignoring discovered insecure endpoint "${url}"\n`);
    return [];
  });
}
