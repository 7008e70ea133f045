import { errorText, proxyMemoryLimits } from "@quorate/base";
import type { TlsOptions } from "@quorate/client";
import {
  keyPairProblem,
  LogOutputs,
  NodeClock,
  notifyReady,
  parseCertificates,
  parseMemoryLimit,
  pemText,
  type TlsVersions,
  tuneV8,
  warnOfResizes,
  ZapLogger,
} from "@quorate/platform";
import { GatewayError, type GrpcProxySettings, findEndpoints, openClientTls, startGrpcProxy } from "@quorate/proxy";
import { opensslCipher } from "@quorate/config";
import { X509Certificate } from "node:crypto";
import { systemConnect } from "../connect.ts";
import { type PemFlag, pemPath } from "../credentials-folder.ts";
import { CommandError, Exit, type Io } from "../io.ts";
import { renewedTls } from "../renewed-tls.ts";
import type { ProxyFlags } from "./grpc-proxy-options.ts";
import { ownUser } from "./own-user.ts";
import { unusedProxyFlags } from "./unused-flags.ts";

/** One invocation of `quorate grpc-proxy start`. */
export interface ProxyCommandContext {
  readonly io: Io;
  readonly options: ProxyFlags;
}

const fail = (message: string): never => {
  throw new CommandError(Exit.error, message);
};

function readPem({ io, options }: ProxyCommandContext, name: PemFlag): string | undefined {
  const path = pemPath(options, name, "");
  if (path === "") return undefined;
  try {
    return pemText(io.readFile(path));
  } catch (error) {
    return fail(`--${name} ${path}: ${errorText(error)}`);
  }
}

/** Reads CAs. Node would ignore a file without any, and trust nobody. */
function readCas(c: ProxyCommandContext, name: PemFlag): string | undefined {
  const text = readPem(c, name);
  try {
    if (text !== undefined) parseCertificates(text);
  } catch (error) {
    fail(`--${name} ${pemPath(c.options, name, "")}: ${errorText(error)}`);
  }
  return text;
}

/** @throws CommandError for a common name in `--cert`, as etcd does. */
function clusterTls(c: ProxyCommandContext): TlsOptions | undefined {
  const ca = readCas(c, "cacert");
  const cert = readPem(c, "cert");
  const key = readPem(c, "key");
  const insecureSkipVerify = c.options.insecureSkipTlsVerify;
  if ((cert === undefined) !== (key === undefined)) fail("--cert and --key must be given together");
  if (ca === undefined && cert === undefined && !insecureSkipVerify) return undefined;
  if (cert !== undefined && key !== undefined) {
    const problem = keyPairProblem(cert, key);
    if (problem !== undefined) fail(problem);
    const name = /^CN=(.+)$/m.exec(new X509Certificate(cert).subject ?? "")?.[1];
    if (name !== undefined && !c.options.given("credentials")) fail(`cert has non empty Common Name (${name})`);
  }
  return { ca, cert, key, insecureSkipVerify };
}

function tlsVersion(
  options: ProxyFlags,
  name: "tls-min-version" | "tls-max-version",
): "TLSv1.2" | "TLSv1.3" | undefined {
  const text = options.get(name);
  if (text === "") return undefined;
  if (text !== "TLS1.2" && text !== "TLS1.3")
    return fail(`unexpected TLS version ${JSON.stringify(text)}; use TLS1.2 or TLS1.3`);
  return text === "TLS1.2" ? "TLSv1.2" : "TLSv1.3";
}

function tlsVersions(options: ProxyFlags): Pick<TlsVersions, "minVersion" | "maxVersion"> {
  const minVersion = tlsVersion(options, "tls-min-version") ?? "TLSv1.2";
  const maxVersion = tlsVersion(options, "tls-max-version");
  if (minVersion === "TLSv1.3" && maxVersion === "TLSv1.2") {
    fail("min version (TLS1.3) is greater than max version (TLS1.2)");
  }
  return { minVersion, maxVersion };
}

function memoryLimitOf(options: ProxyFlags): number {
  const total = parseMemoryLimit(options.memoryLimit);
  return typeof total === "string" ? fail(total) : total;
}

/** @throws CommandError for a number that would stop all calls or all connections. */
function checkNumbers(options: ProxyFlags): void {
  for (const name of ["max-send-bytes", "max-recv-bytes", "max-concurrent-streams"] as const) {
    if (options.get(name) < 1) fail(`--${name} must be at least 1`);
  }
  const interval = "endpoints-auto-sync-interval";
  if (options.get(interval) < 0) fail(`--${interval} must not be negative`);
}

/** Refuses an option that lacks its counterpart, as etcd does. */
function checkCombinations(options: ProxyFlags): void {
  const prefix = options.resolverPrefix;
  const ttl = options.resolverTtl;
  if (prefix !== "" && ttl < 1) fail(`invalid resolver-ttl ${ttl}`);
  if (prefix === "" && ttl > 0) fail(`invalid resolver-prefix ${JSON.stringify(prefix)}`);
  if (prefix !== "" && options.advertiseClientUrl === "") fail('invalid advertise-client-url ""');
  const hasCertificate = options.certFile !== "" || options.autoTls;
  if ((options.certFile === "") !== (options.keyFile === "")) {
    fail("--cert-file and --key-file must be given together");
  }
  if (options.metricsAddr.startsWith("https:") && !hasCertificate) {
    fail("--metrics-addr with https needs --cert-file or --auto-tls");
  }
  if (options.trustedCaFile !== "" && !hasCertificate) {
    fail("--trusted-ca-file needs --cert-file or --auto-tls");
  }
}

/** Refuses a proxy that would look protected, but accept everyone. */
function checkProtection(options: ProxyFlags): void {
  const isInsecure = options.insecure;
  if (options.trustedCaFile !== "") {
    if (isInsecure) fail("--insecure contradicts --trusted-ca-file; leave one out");
  } else if (options.clientCrlFile !== "") {
    fail("--client-crl-file cannot be enforced: the proxy requests no certificates; set --trusted-ca-file");
  } else if (options.given("credentials") && !isInsecure) {
    fail(
      "with --credentials, this proxy would open the cluster to everyone who reaches it; set --cert-file, --key-file " +
        "and --trusted-ca-file, or --insecure if only local programs reach it",
    );
  }
}

async function toSettings(c: ProxyCommandContext, logger: ZapLogger): Promise<GrpcProxySettings> {
  const { options } = c;
  checkNumbers(options);
  checkCombinations(options);
  checkProtection(options);
  for (const warning of unusedProxyFlags(options)) logger.log("warn", warning);
  const isSelfSigned = options.autoTls && options.certFile === "";
  const tls = renewedTls(
    () => clusterTls(c),
    (error) =>
      logger.log("error", "cannot use the renewed TLS files; the proxy still uses the previous ones", { error }),
  );
  const listenAddress = options.listenAddr;
  const domain = options.discoverySrv;
  const isInsecure = options.insecureDiscovery;
  const discovery = domain === "" ? undefined : { domain, serviceName: options.discoverySrvName, isInsecure };
  const ciphers = options.listenCipherSuites.map((name) => {
    return opensslCipher(name) ?? fail(`unexpected TLS cipher suite ${JSON.stringify(name)}`);
  });
  const metrics = options.metricsAddr;
  const url = metrics === "" ? undefined : /^(https?):\/\/([^/]+)\/?$/.exec(metrics);
  if (url === null) fail(`--metrics-addr ${metrics}: use a URL such as http://127.0.0.1:2381`);
  return {
    listenAddress,
    metrics: url ? { address: url[2] as string, isTls: url[1] === "https" } : undefined,
    advertiseAddress: options.advertiseClientUrl,
    registration:
      options.resolverPrefix === ""
        ? undefined
        : { prefix: options.resolverPrefix.replace(/\/$/, ""), ttlSeconds: options.resolverTtl },
    namespace: options.namespace,
    endpoints: await findEndpoints({ endpoints: options.endpoints, discovery, listenAddress, ca: tls?.ca }, logger),
    tls,
    user: ownUser(c.io, options),
    hasUserCertificate: options.given("credentials"),
    connect: systemConnect,
    clientTls: await openClientTls(
      {
        certFile: options.certFile,
        keyFile: options.keyFile,
        trustedCaFile: options.trustedCaFile,
        crlFile: options.clientCrlFile,
        ownCertificateIn: isSelfSigned ? options.dataDir : undefined,
        validityYears: options.selfSignedCertValidity,
        host: listenAddress.replace(/:\d+$/, ""),
        versions: {
          ...tlsVersions(options),
          ciphers: ciphers.length === 0 ? undefined : ciphers.join(":"),
        },
      },
      logger,
    ),
    syncIntervalMs: options.endpointsAutoSyncInterval,
    requestBytesMax: options.maxSendBytes,
    memory: proxyMemoryLimits(memoryLimitOf(options)),
    memoryLimitBytes: memoryLimitOf(options),
    responseBytesMax: options.maxRecvBytes,
    concurrentStreamsMax: options.maxConcurrentStreams,
    keepalive: {
      minPingIntervalMs: options.grpcKeepaliveMinTime,
      timeMs: options.grpcKeepaliveInterval,
      timeoutMs: options.grpcKeepaliveTimeout,
    },
    clusterKeepalive: {
      timeMs: options.dialKeepaliveTime,
      timeoutMs: options.dialKeepaliveTimeout,
    },
    ordersSerializable: options.experimentalSerializableOrdering,
    leasingPrefix: options.experimentalLeasingPrefix,
    logsCalls: options.debug || options.experimentalEnableGrpcLogging,
  };
}

/** The proxy waits this long for its last calls when a signal ends it. */
const lastCallsMs = 1000;

/** Calls `work` when a signal arrives. Then the signal ends the process, and so does a second signal meanwhile. */
function endAfter(io: Io, work: () => Promise<void>): void {
  const release = io.onInterrupt((name) => {
    release();
    const end = (): void => void process.kill(process.pid, name);
    Promise.race([work(), io.sleep(lastCallsMs)]).then(end, end);
  });
}

/** Starts the proxy. It runs until a signal ends the process. Returns only if it cannot start. */
export async function startGrpcProxyCommand(c: ProxyCommandContext): Promise<number> {
  const style = { level: "info", format: "json" } as const;
  const logger = new ZapLogger(new LogOutputs(["stderr"]), style, "proxy/grpc-proxy.ts:1");
  try {
    const settings = await toSettings(c, logger);
    const memoryBytes = memoryLimitOf(c.options);
    tuneV8(memoryBytes);
    warnOfResizes(logger, memoryBytes);
    const revokeLeases = await startGrpcProxy(settings, { logger, clock: new NodeClock() });
    endAfter(c.io, revokeLeases);
    await notifyReady(c.io.variables, logger);
  } catch (error) {
    if (!(error instanceof GatewayError)) throw error;
    c.io.err(`${error.message}\n`);
    return Exit.error;
  }
  return await new Promise<never>(() => undefined);
}
