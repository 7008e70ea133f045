/** TLS settings of the server's ports, made from the flags. */
import { join } from "node:path";
import { getCiphers } from "node:tls";
import { errorText, type Logger } from "@quorate/base";
import {
  ownCertificate,
  RevokedConnections,
  type TlsFileNames,
  TlsFiles,
  type TlsPolicy,
  type TlsVersions,
} from "@quorate/platform";
import type { KeyRing } from "@quorate/platform/cluster-key";
import {
  isSelfSigned,
  listensWithTls,
  type MemberUrl,
  opensslCipher,
  type ServerConfig,
  type TlsConfig,
} from "@quorate/config";

/** TLS policies by port. Undefined if neither certificates nor CAs are configured. */
export interface TlsPolicies {
  readonly peer: TlsPolicy | undefined;
  readonly client: TlsPolicy | undefined;
  /** Like the policy for clients, but a client's certificate must also contain its address, as in etcd. */
  readonly metrics: TlsPolicy | undefined;
  /** With `--cluster-key`. */
  readonly ring?: KeyRing;
}

type PortKind = "client" | "peer";

const nodeVersion = (version: "TLS1.2" | "TLS1.3"): TlsVersions["minVersion"] =>
  version === "TLS1.2" ? "TLSv1.2" : "TLSv1.3";

export function tlsVersionsOf(config: ServerConfig): TlsVersions {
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
function dialPair(portKind: PortKind, names: TlsFileNames): Pick<TlsFileNames, "clientCertFile" | "clientKeyFile"> {
  const clientCertFile = names.clientCertFile || names.certFile;
  const clientKeyFile = names.clientKeyFile || names.keyFile;
  const isGivenSeparately = names.clientCertFile !== "" || names.clientKeyFile !== "";
  // The client side makes no connections.
  const isUsed = portKind === "peer" && isGivenSeparately && clientCertFile !== "" && clientKeyFile !== "";
  return isUsed ? { clientCertFile, clientKeyFile } : { clientCertFile: "", clientKeyFile: "" };
}

/** Logs the files in use, in the same format as etcd. */
function logStart(logger: Logger, portKind: PortKind, config: ServerConfig, tls: TlsConfig): void {
  const files = [
    `cert = ${tls.certFile}, key = ${tls.keyFile}`,
    `client-cert=${tls.clientCertFile}, client-key=${tls.clientKeyFile}`,
    `trusted-ca = ${tls.trustedCaFile}, client-cert-auth = ${tls.clientCertAuth}, crl-file = ${tls.crlFile}`,
  ];
  const fields = { "tls-info": files.join(", "), "cipher-suites": config.cipherSuites };
  logger.log("info", `starting with ${portKind} TLS`, fields);
}

class PolicyMaker {
  readonly #config: ServerConfig;
  readonly #logger: Logger;

  constructor(config: ServerConfig, logger: Logger) {
    this.#config = config;
    this.#logger = logger;
  }

  /** @param urls the URLs on which this side listens. */
  async make(portKind: PortKind, tls: TlsConfig, urls: readonly MemberUrl[]): Promise<TlsPolicy | undefined> {
    if (isSelfSigned(tls)) return await this.#selfSigned(portKind, tls, urls);
    if (!isGiven(tls)) return undefined;
    const requireClientCertificate = tls.clientCertAuth || tls.trustedCaFile !== "";
    let files: TlsFiles;
    try {
      files = this.#open(portKind, tls, requireClientCertificate || portKind === "peer");
    } catch (error) {
      // As in etcd, a certificate for peers must be valid without a listener too, because the member dials with it.
      if (listensWithTls(this.#config, portKind) || (portKind === "peer" && tls.certFile !== "")) throw error;
      const message = `cannot use the ${portKind} TLS files; the member starts without them, because no ${portKind} URL uses TLS`;
      this.#logger.log("warn", message, { error: errorText(error) });
      return undefined;
    }
    logStart(this.#logger, portKind, this.#config, tls);
    const { crlFile } = tls;
    // Members keep their connections, so that a CA which is removed too early does not end the quorum at once.
    const trustedCaFile = portKind === "client" ? tls.trustedCaFile : "";
    const material: TlsPolicy["material"] = () => files.current();
    const { follow } = new RevokedConnections({ crlFile, trustedCaFile, material, logger: this.#logger });
    return {
      material,
      ...((crlFile !== "" || trustedCaFile !== "") && { follow }),
      areFilesRefused: () => files.isRefused,
      requireClientCertificate,
      allowedCommonNames: tls.allowedCommonNames,
      allowedHostnames: tls.allowedHostnames,
      checkClientAddress: portKind === "peer" && !tls.skipClientSanVerification,
      trustAnyServer: false,
    };
  }

  async #selfSigned(portKind: PortKind, tls: TlsConfig, urls: readonly MemberUrl[]): Promise<TlsPolicy> {
    const folder = join(this.#config.dataDir, "fixtures", portKind);
    const hosts = urls.map((url) => url.host);
    const own = await ownCertificate(folder, hosts, this.#config.selfSignedCertValidityYears);
    if (own.isNew) {
      const fields = { "certificate-validity-bound-not-after": own.notAfter.toISOString(), path: own.certFile };
      this.#logger.log("warn", "automatically generate certificates", fields);
    }
    const named = { ...tls, certFile: own.certFile, keyFile: own.keyFile };
    const files = this.#open(portKind, named, false);
    logStart(this.#logger, portKind, this.#config, named);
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

  #open(portKind: PortKind, names: TlsFileNames, verifies: boolean): TlsFiles {
    const logger = this.#logger;
    const events = {
      onRenewed: () => logger.log("info", `new ${portKind} connections use the renewed TLS files`),
      onProblem: (error: Error) => {
        const message = `cannot use the renewed ${portKind} TLS files; the member still uses the previous files; correct the new ones`;
        logger.log("error", message, { error: error.message });
      },
      onMissingCa: (message: string) => logger.log("error", message),
      onListProblem: (error: Error) => {
        const message = `cannot use the ${portKind} revocation list; the member refuses new ${portKind} connections with a certificate; correct the file`;
        logger.log("error", message, { error: error.message });
      },
    };
    return new TlsFiles(
      { ...names, ...dialPair(portKind, names) },
      { versions: tlsVersionsOf(this.#config), verifies, events },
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
