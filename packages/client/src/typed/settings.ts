/** Reads the options of `connect()`, as people really write them. */
import { cleanSetting, parseHexId, settingItems } from "@quorate/base";
import type { CallerOptions } from "../calling/options.ts";
import { EndpointError, parseEndpoint } from "../endpoint.ts";
import type { User } from "../login.ts";
import { InputError } from "./errors.ts";
import { checkInteger, checkName, checkNames, checkOptions, demand } from "./input.ts";
import { credentialsIn, tlsOptionsOf, type TlsSettings } from "./tls-settings.ts";
import { endpointsInVariables, tlsInVariables, userInVariables } from "./variables.ts";

export interface ConnectOptions {
  /**
   * URLs or `host:port`, also separated by commas. Default: `ETCDCTL_ENDPOINTS`, or else `127.0.0.1:2379`. Without this
   * option, `tls` and `credentials`, the variables of `quoratectl` also give the certificates and the user.
   */
  readonly endpoints?: string | readonly string[];
  readonly tls?: TlsSettings | undefined;
  /** The folder from `quorateutl cluster-key issue`, in place of `tls`. New files take effect without a restart. */
  readonly credentials?: string | undefined;
  /** Required if the cluster uses authentication. */
  readonly user?: User | undefined;
  /** The default timeout of calls. Default: 5,000. */
  readonly timeoutMs?: number | undefined;
  /** The only cluster that the client may use, in hexadecimal. Default: the one that most endpoints belong to. */
  readonly clusterId?: string | bigint | undefined;
  /** Uses the addresses that members advertise if the endpoints fail. Default: true. */
  readonly followMembers?: boolean | undefined;
  /** Raise it for a cluster with a higher `--max-request-bytes`. Default: 2 MiB. */
  readonly requestBytesMax?: number | undefined;
}

function endpointsOf(options: ConnectOptions): string[] {
  // An unset variable in `{ endpoints: process.env.URLS }` must not select another cluster.
  const given = "endpoints" in options ? options.endpoints : endpointsInVariables();
  const texts: readonly unknown[] = Array.isArray(given) ? given : [given];
  const endpoints = texts.flatMap((text) => {
    demand(typeof text === "string", "an endpoint", 'a string such as "http://10.0.0.1:2379"', text);
    return settingItems(text);
  });
  if (endpoints.length === 0) throw new InputError("endpoints is empty");
  return [...new Set(endpoints)];
}

function checkEndpoints(endpoints: readonly string[], tlsOption: string | undefined): void {
  for (const text of endpoints) {
    try {
      if (tlsOption === undefined || parseEndpoint(text, true).tls) parseEndpoint(text);
      else
        throw new InputError(
          `the option ${tlsOption} has no effect on ${text}; write https://, or leave out ${tlsOption}`,
        );
    } catch (error) {
      throw error instanceof EndpointError ? new InputError(error.message, { cause: error }) : error;
    }
  }
}

/** @throws InputError */
export function callerOptionsOf(options: ConnectOptions): CallerOptions {
  const names = [
    "endpoints",
    "tls",
    "credentials",
    "user",
    "timeoutMs",
    "clusterId",
    "followMembers",
    "requestBytesMax",
  ];
  checkOptions("connect", options, names);
  const { tls, credentials, user, timeoutMs, clusterId, followMembers = true, requestBytesMax } = options;
  const endpoints = endpointsOf(options);
  const given = (["tls", "credentials"] as const).filter((name) => options[name] !== undefined);
  if (given.length > 1) throw new InputError("credentials replaces tls; leave one out");
  checkEndpoints(endpoints, given[0]);
  if (user !== undefined) {
    if (typeof user !== "object") throw new InputError("user must be { name, password }");
    checkNames("user", user, ["name", "password"]);
    checkName("user.name", user.name);
    if (typeof user.password !== "string")
      throw new InputError(`user.password must be a string, but is of type ${typeof user.password}`);
  }
  const oneCluster = typeof clusterId === "string" ? parseHexId(cleanSetting(clusterId)) : (clusterId ?? true);
  demand(oneCluster === true || typeof oneCluster === "bigint", "clusterId", "a hexadecimal ID", clusterId);
  demand(typeof followMembers === "boolean", "followMembers", "true or false", followMembers);
  checkInteger("requestBytesMax", requestBytesMax, 1);
  const ownTls = credentials === undefined ? tls && tlsOptionsOf(tls) : credentialsIn(credentials);
  // Other endpoints must not get the password, and the variables must not change the user of other certificates.
  const usesVariables = !("endpoints" in options) && ownTls === undefined;
  const allowsTls = endpoints.some((text) => parseEndpoint(text, true).tls);
  return {
    endpoints,
    tls: usesVariables && allowsTls ? tlsInVariables() : ownTls,
    user: usesVariables ? (user ?? userInVariables()) : user,
    oneCluster,
    namesLastError: true,
    followMembers,
    ...(timeoutMs !== undefined && { timeoutMs }),
    ...(requestBytesMax !== undefined && { requestBytesMax }),
  };
}
