/** Reads the options of `connect()`, as people really write them. */
import { createPrivateKey } from "node:crypto";
import { types } from "node:util";
import { cleanSetting, errorText, parseHexId, settingItems } from "@quorate/base";
import { parseCertificates, pemText } from "@quorate/platform/pem";
import type { CallerOptions } from "../calling/options.ts";
import { EndpointError, parseEndpoint } from "../endpoint.ts";
import type { User } from "../login.ts";
import type { TlsOptions } from "../transport.ts";
import { InputError } from "./errors.ts";
import { checkFunction, checkInteger, checkName, checkNames, checkOptions, demand } from "./input.ts";

/** Certificates and keys are the contents of PEM files. */
export interface TlsSettings extends Omit<TlsOptions, "ca" | "cert" | "key"> {
  readonly ca?: string | Uint8Array | undefined;
  readonly cert?: string | Uint8Array | undefined;
  readonly key?: string | Uint8Array | undefined;
}

export interface ConnectOptions {
  /** URLs or `host:port`, also separated by commas. Default: `ETCDCTL_ENDPOINTS`, or else `127.0.0.1:2379`. */
  readonly endpoints?: string | readonly string[];
  readonly tls?: TlsSettings | undefined;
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
  const given =
    "endpoints" in options
      ? options.endpoints
      : cleanSetting(process.env["ETCDCTL_ENDPOINTS"] ?? "") || "127.0.0.1:2379";
  const texts: readonly unknown[] = Array.isArray(given) ? given : [given];
  const endpoints = texts.flatMap((text) => {
    demand(typeof text === "string", "an endpoint", 'a string such as "http://10.0.0.1:2379"', text);
    return settingItems(text);
  });
  if (endpoints.length === 0) throw new InputError("endpoints is empty");
  return [...new Set(endpoints)];
}

function pemOf(name: string, given: string | Uint8Array | undefined): string | undefined {
  if (given === undefined) return undefined;
  demand(typeof given === "string" || types.isUint8Array(given), `tls.${name}`, "the content of a PEM file", given);
  const text = pemText(Buffer.from(given));
  if (/^[^\n]{0,255}\.(pem|crt|key|cer)$/.test(text.trim()))
    throw new InputError(`tls.${name} is a path; pass readFileSync(path)`);
  try {
    if (name !== "key") parseCertificates(text);
  } catch (cause) {
    throw new InputError(`tls.${name}: ${errorText(cause)}`, { cause });
  }
  return text;
}

function tlsOf(tls: TlsSettings): TlsOptions {
  checkNames("tls", tls, ["ca", "cert", "key", "serverName", "insecureSkipVerify", "renewed"]);
  checkFunction("tls.renewed", tls.renewed);
  if ((tls.cert === undefined) !== (tls.key === undefined))
    throw new InputError("tls needs both cert and key, or neither");
  const options = { ...tls, ca: pemOf("ca", tls.ca), cert: pemOf("cert", tls.cert), key: pemOf("key", tls.key) };
  try {
    const { cert, key = "" } = options;
    if (cert === undefined || parseCertificates(cert)[0]?.checkPrivateKey(createPrivateKey(key)) === true)
      return options;
  } catch (cause) {
    throw new InputError("tls.key contains no unencrypted private key in PEM", { cause });
  }
  throw new InputError("tls.key does not belong to the first certificate in tls.cert");
}

function checkEndpoints(endpoints: readonly string[], hasTls: boolean): void {
  for (const text of endpoints) {
    try {
      if (!hasTls || parseEndpoint(text, true).tls) parseEndpoint(text);
      else throw new InputError(`the option tls has no effect on ${text}; write https://, or leave out tls`);
    } catch (error) {
      throw error instanceof EndpointError ? new InputError(error.message, { cause: error }) : error;
    }
  }
}

/** @throws InputError */
export function callerOptionsOf(options: ConnectOptions): CallerOptions {
  const names = ["endpoints", "tls", "user", "timeoutMs", "clusterId", "followMembers", "requestBytesMax"];
  checkOptions("connect", options, names);
  const { tls, user, timeoutMs, clusterId, followMembers = true, requestBytesMax } = options;
  const endpoints = endpointsOf(options);
  checkEndpoints(endpoints, tls !== undefined);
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
  return {
    endpoints,
    tls: tls && tlsOf(tls),
    user,
    oneCluster,
    namesLastError: true,
    followMembers,
    ...(timeoutMs !== undefined && { timeoutMs }),
    ...(requestBytesMax !== undefined && { requestBytesMax }),
  };
}
