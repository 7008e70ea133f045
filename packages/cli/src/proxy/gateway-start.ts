import { durationText, errorText, hideSecrets } from "@quorate/base";
import type { TlsOptions } from "@quorate/client";
import { credentialsIn } from "@quorate/client/credentials";
import {
  localAddresses,
  LogOutputs,
  NodeClock,
  NodeRandom,
  notifyReady,
  parseCertificates,
  pemText,
  ZapLogger,
} from "@quorate/platform";
import { AddressError, GatewayError, type GatewaySettings, startGateway } from "@quorate/proxy";
import { systemConnect } from "../connect.ts";
import { CommandError, Exit, type Io } from "../io.ts";
import type { GatewayFlags } from "./gateway-options.ts";
import { ownUser } from "./own-user.ts";
import { hasOnlyPlainEndpoints, unusedGatewayFlags } from "./unused-flags.ts";

/** One invocation of `quorate gateway start`. */
export interface GatewayContext {
  readonly io: Io;
  readonly options: GatewayFlags;
  /** The arguments after `quorate`, for the log. */
  readonly args: readonly string[];
}

/** Returns the text of `--trusted-ca-file`. Undefined without this option. */
function readCa({ io, options }: GatewayContext): string | undefined {
  const path = options.trustedCaFile;
  if (path === "") return undefined;
  try {
    const text = pemText(io.readFile(path));
    parseCertificates(text);
    return text;
  } catch (error) {
    throw new CommandError(Exit.error, `--trusted-ca-file ${path}: ${errorText(error)}`);
  }
}

function readCredentials(options: GatewayFlags): TlsOptions | undefined {
  try {
    return options.given("credentials") ? credentialsIn(options.credentials) : undefined;
  } catch (error) {
    throw new CommandError(Exit.error, `--${errorText(error)}`);
  }
}

function toSettings(c: GatewayContext): GatewaySettings {
  const { options } = c;
  const isPlain = hasOnlyPlainEndpoints(options);
  if (isPlain && options.credentials !== "")
    throw new CommandError(Exit.error, "--credentials has no effect if all endpoints use http://");
  const retryDelayMs = options.retryDelay;
  if (retryDelayMs <= 0) throw new CommandError(Exit.error, "--retry-delay must be longer than 0s");
  const credentials = readCredentials(options);
  const ca = isPlain ? undefined : (credentials?.ca ?? readCa(c));
  const domain = options.discoverySrv;
  const isInsecure = options.insecureDiscovery;
  const serviceName = options.discoverySrvName;
  return {
    listenAddress: options.listenAddr,
    // If discovery finds nothing, the default would send the clients to another cluster.
    endpoints: domain === "" || options.given("endpoints") ? options.endpoints : [],
    discovery: domain === "" ? undefined : { domain, serviceName, isInsecure },
    ca,
    credentials,
    user: ownUser(c.io, options),
    connect: systemConnect,
    retryDelayMs,
    retryDelayText: durationText(retryDelayMs),
  };
}

/** Starts the gateway. It runs until a signal ends the process. Returns only if it cannot start. */
export async function startGatewayCommand(c: GatewayContext): Promise<number> {
  const settings = toSettings(c);
  const style = { level: "info", format: "json" } as const;
  const logger = new ZapLogger(new LogOutputs(["stderr"]), style, "gateway/gateway.ts:1");
  logger.log("info", "Running: ", { args: ["quorate", ...hideSecrets(c.args)] });
  for (const warning of unusedGatewayFlags(c.options)) logger.log("warn", warning);
  try {
    await startGateway(settings, { logger, clock: new NodeClock(), random: new NodeRandom(), localAddresses });
    await notifyReady(c.io.variables, logger);
  } catch (error) {
    if (!(error instanceof GatewayError)) throw error;
    // etcd writes errors about addresses to standard output, and all others to standard error.
    if (error instanceof AddressError) c.io.out(`${error.message}\n`);
    else c.io.err(`${error.message}\n`);
    return Exit.error;
  }
  return await new Promise<never>(() => undefined);
}
