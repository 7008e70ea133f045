/** TLS settings of the server's ports, made from the flags. */
import { join } from "node:path";
import { getCiphers } from "node:tls";
import { errorText, type Logger } from "@quorate/base";
import { ownCertificate, type TlsFileNames, TlsFiles, type TlsPolicy, type TlsVersions } from "@quorate/platform";
import type { KeyRing } from "@quorate/platform/cluster-key";
import {
  isSelfSigned,
  listensWithTls,
  type MemberUrl,
  opensslCipher,
  type ServerConfig,
  type TlsConfig,
} from "../flags/index.ts";

/** TLS policies by port. Undefined if neither certificates nor authorities are configured. */
export interface TlsPolicies {
  readonly peer: TlsPolicy | undefined;
  readonly client: TlsPolicy | undefined;
  /** Like the policy for clients, but a client's certificate must also contain its address, as in etcd. */
  readonly metrics: TlsPolicy | undefined;
  /** With `--cluster-key`. */
  readonly ring?: KeyRing;
}

type Side = "client" | "peer";

const nodeVersion = (version: "TLS1.2" | "TLS1.3"): TlsVersions["minVersion"] =>
  version === "TLS1.2" ? "TLSv1.2" : "TLSv1.3";

export function versionsOf(config: ServerConfig): TlsVersions {
  // Without a TLS listener, the list may contain no suite that Node has. OpenSSL would refuse such a list.
  const ciphers = config.cipherSuites
    .flatMap((name) => opensslCipher(name) ?? [])
    .filter((name) => getCiphers().includes(name.toLowerCase()));
  return {
    minVersion: nodeVersion(config.tlsMinVersion),
    maxVersion: config.tlsMaxVersion === undefined ? undefined : nodeVersion(config.tlsMaxVersion),
    ciphers: ciphers.length === 0 ? undefined : ciphers.join(":"),
  };
}

const isGiven = (tls: TlsConfig): boolean => tls.certFile !== "" || tls.trustedCaFile !== "";

/** Returns the separate pair for outgoing connections. Half a pair is completed with the listener's file. */
function dialPair(side: Side, names: TlsFileNames): Pick<TlsFileNames, "clientCertFile" | "clientKeyFile"> {
  const clientCertFile = names.clientCertFile || names.certFile;
  const clientKeyFile = names.clientKeyFile || names.keyFile;
  const isGivenSeparately = names.clientCertFile !== "" || names.clientKeyFile !== "";
  // The client side makes no connections.
  const isUsed = side === "peer" && isGivenSeparately && clientCertFile !== "" && clientKeyFile !== "";
  return isUsed ? { clientCertFile, clientKeyFile } : { clientCertFile: "", clientKeyFile: "" };
}

/** Logs the files in use, in the same format as etcd. */
function logStart(logger: Logger, side: Side, config: ServerConfig, tls: TlsConfig): void {
  const files = [
    `cert = ${tls.certFile}, key = ${tls.keyFile}`,
    `client-cert=${tls.clientCertFile}, client-key=${tls.clientKeyFile}`,
    `trusted-ca = ${tls.trustedCaFile}, client-cert-auth = ${tls.clientCertAuth}, crl-file = ${tls.crlFile}`,
  ];
  const fields = { "tls-info": files.join(", "), "cipher-suites": config.cipherSuites };
  logger.log("info", `starting with ${side} TLS`, fields);
}

class PolicyMaker {
  readonly #config: ServerConfig;
  readonly #logger: Logger;

  constructor(config: ServerConfig, logger: Logger) {
    this.#config = config;
    this.#logger = logger;
  }

  /** @param urls the URLs on which this side listens. */
  async make(side: Side, tls: TlsConfig, urls: readonly MemberUrl[]): Promise<TlsPolicy | undefined> {
    if (isSelfSigned(tls)) return await this.#selfSigned(side, tls, urls);
    if (!isGiven(tls)) return undefined;
    const requireClientCertificate = tls.clientCertAuth || tls.trustedCaFile !== "";
    let files: TlsFiles;
    try {
      files = this.#open(side, tls, requireClientCertificate || side === "peer");
    } catch (error) {
      // As in etcd, a certificate for peers must be valid without a listener too, because the member dials with it.
      if (listensWithTls(this.#config, side) || (side === "peer" && tls.certFile !== "")) throw error;
      const message = `cannot use the ${side} TLS files; the member starts without them, because no ${side} URL uses TLS`;
      this.#logger.log("warn", message, { error: errorText(error) });
      return undefined;
    }
    logStart(this.#logger, side, this.#config, tls);
    return {
      material: () => files.current(),
      areFilesRefused: () => files.isRefused,
      requireClientCertificate,
      allowedCommonNames: tls.allowedCommonNames,
      allowedHostnames: tls.allowedHostnames,
      checkClientAddress: side === "peer" && !tls.skipClientSanVerification,
      trustAnyServer: false,
    };
  }

  async #selfSigned(side: Side, tls: TlsConfig, urls: readonly MemberUrl[]): Promise<TlsPolicy> {
    const folder = join(this.#config.dataDir, "fixtures", side);
    const hosts = urls.map((url) => url.host);
    const own = await ownCertificate(folder, hosts, this.#config.selfSignedCertValidityYears);
    if (own.isNew) {
      const fields = { "certificate-validity-bound-not-after": own.notAfter.toISOString(), path: own.certFile };
      this.#logger.log("warn", "automatically generate certificates", fields);
    }
    const named = { ...tls, certFile: own.certFile, keyFile: own.keyFile };
    const files = this.#open(side, named, false);
    logStart(this.#logger, side, this.#config, named);
    return {
      material: () => files.current(),
      areFilesRefused: () => files.isRefused,
      requireClientCertificate: false,
      allowedCommonNames: [],
      allowedHostnames: [],
      checkClientAddress: false,
      trustAnyServer: true,
    };
  }

  #open(side: Side, names: TlsFileNames, verifies: boolean): TlsFiles {
    const logger = this.#logger;
    const events = {
      onRenewed: () => logger.log("info", `new ${side} connections use the renewed TLS files`),
      onProblem: (error: Error) => {
        const message = `cannot use the renewed ${side} TLS files; the member still uses the previous files; correct the new ones`;
        logger.log("error", message, { error: error.message });
      },
      onListProblem: (error: Error) => {
        const message = `cannot use the ${side} revocation list; the member refuses new ${side} connections with a certificate; correct the file`;
        logger.log("error", message, { error: error.message });
      },
    };
    return new TlsFiles(
      { ...names, ...dialPair(side, names) },
      { versions: versionsOf(this.#config), verifies, events },
    );
  }
}

/**
 * Reads certificates, keys and revocation lists, and creates the certificates for `--auto-tls` and `--peer-auto-tls`.
 *
 * @throws Error of one line if a file is invalid.
 */
export async function openTlsPolicies(config: ServerConfig, logger: Logger): Promise<TlsPolicies> {
  const maker = new PolicyMaker(config, logger);
  const peer = await maker.make("peer", config.peerTls, config.listenPeerUrls);
  const clientUrls = [...config.listenClientUrls, ...config.listenClientHttpUrls];
  const client = await maker.make("client", config.clientTls, clientUrls);
  return { peer, client, metrics: client === undefined ? undefined : { ...client, checkClientAddress: true } };
}
