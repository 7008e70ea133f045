import { errorText, type Logger } from "@quorate/base";
import { ownCertificate, RevokedConnections, TlsFiles, type TlsPolicy, type TlsVersions } from "@quorate/platform";
import { join } from "node:path";
import { GatewayError } from "./addresses/errors.ts";

export interface ClientTlsSettings {
  /** Paths of PEM files. An empty text means "not given". */
  readonly certFile: string;
  readonly keyFile: string;
  readonly trustedCaFile: string;
  readonly crlFile: string;
  /** Creates a certificate in this directory. */
  readonly ownCertificateIn: string | undefined;
  readonly validityYears: number;
  /** The host for this certificate. */
  readonly host: string;
  readonly versions: TlsVersions;
}

/**
 * Reads the certificate for clients. New files take effect without a restart.
 *
 * @returns undefined if the proxy has no certificate.
 * @throws GatewayError if a file is invalid.
 */
export async function openClientTls(settings: ClientTlsSettings, logger: Logger): Promise<TlsPolicy | undefined> {
  const { ownCertificateIn: folder, host, validityYears, trustedCaFile, crlFile, versions } = settings;
  let { certFile, keyFile } = settings;
  try {
    if (folder !== undefined) {
      ({ certFile, keyFile } = await ownCertificate(join(folder, "fixtures/proxy"), [host], validityYears));
    }
    if (certFile === "") return undefined;
    const names = { certFile, keyFile, trustedCaFile, crlFile, clientCertFile: "", clientKeyFile: "" };
    const events = {
      onRenewed: () => logger.log("info", "new connections use the renewed TLS files"),
      onProblem: (error: Error) =>
        logger.log("error", "cannot use the renewed TLS files; the proxy still uses the previous ones", {
          error: error.message,
        }),
      onMissingCa: (message: string) => logger.log("error", message),
      onListProblem: (error: Error) =>
        logger.log("error", "cannot use the revocation list; the proxy refuses new connections; correct the file", {
          error: error.message,
        }),
    };
    const files = new TlsFiles(names, { versions, verifies: trustedCaFile !== "", events });
    const material: TlsPolicy["material"] = () => files.current();
    // The proxy would accept new calls during a grace period.
    const revoked = new RevokedConnections({
      crlFile,
      trustedCaFile,
      material,
      logger,
      close: (socket) => socket.destroy(),
    });
    return {
      material,
      ...((crlFile !== "" || trustedCaFile !== "") && { follow: revoked.follow }),
      requireClientCertificate: trustedCaFile !== "",
      allowedCommonNames: [],
      allowedHostnames: [],
      checkClientAddress: false,
      trustAnyServer: false,
    };
  } catch (error) {
    throw new GatewayError(errorText(error), { cause: error });
  }
}
