/** The flags of this member that an advised command needs too. */
import { resolve } from "node:path";
import type { ServerConfig } from "@quorate/config";

const files = (paths: Readonly<Record<string, string>>): string[] =>
  Object.entries(paths).flatMap(([flag, path]) => (path === "" ? [] : [flag, resolve(path)]));

/**
 * Returns the flags with which `quorate recover` reaches this member. Empty for a socket file, which `--peers` cannot
 * name.
 */
export function accessFlagsOf({ initialAdvertisePeerUrls: [url], clusterKey, peerTls }: ServerConfig): string[] {
  if (url?.scheme !== "https") return url?.scheme === "http" ? ["--insecure"] : [];
  const flags = files({
    "--cluster-key": clusterKey,
    "--peer-cert-file": peerTls.clientCertFile || peerTls.certFile,
    "--peer-key-file": peerTls.clientKeyFile || peerTls.keyFile,
    "--peer-trusted-ca-file": peerTls.trustedCaFile,
  });
  return flags.length === 0 ? ["--peer-auto-tls"] : flags;
}

function tlsFlags(portKind: "peer" | "client", tls: ServerConfig["peerTls"]): string[] {
  const prefix = portKind === "peer" ? "--peer-" : "--";
  const list = (flag: string, names: readonly string[]): string[] => (names.length === 0 ? [] : [flag, names.join()]);
  return [
    ...files({
      [`${prefix}cert-file`]: tls.certFile,
      [`${prefix}key-file`]: tls.keyFile,
      [`${prefix}client-cert-file`]: tls.clientCertFile,
      [`${prefix}client-key-file`]: tls.clientKeyFile,
      [`${prefix}trusted-ca-file`]: tls.trustedCaFile,
      [`--${portKind}-crl-file`]: tls.crlFile,
    }),
    ...(tls.autoTls ? [`${prefix}auto-tls`] : []),
    ...(tls.clientCertAuth ? [`${prefix}client-cert-auth`] : []),
    ...list(`--${portKind}-cert-allowed-cn`, tls.allowedCommonNames),
    ...list(`--${portKind}-cert-allowed-hostname`, tls.allowedHostnames),
  ];
}

/**
 * Returns the flags that protect a new machine with `quorate start` as this one is protected. Empty with etcd's flags.
 */
export function startFlagsOf({ peers, clusterKey, isInsecure, peerTls, clientTls }: ServerConfig): string[] {
  if (peers === "" || clusterKey !== "") return files({ "--cluster-key": clusterKey });
  return [...(isInsecure ? ["--insecure"] : tlsFlags("peer", peerTls)), ...tlsFlags("client", clientTls)];
}

/** Only deploy/quorate.service sets this variable. A new machine then needs settings for that unit, and no flags. */
export const runsUnderUnit = (): boolean => (process.env["QUORATE_STARTED_FILE"] ?? "") !== "";
