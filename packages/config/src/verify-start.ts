/** Checks of certificates. etcd makes them during the start. */
import { getCiphers } from "node:tls";
import { quoteSetting } from "@quorate/base";
import type { ServerConfig, TlsConfig } from "./config.ts";
import { isSelfSigned, listensWithTls, unenforcedNotices, unenforcedProblem } from "./enforceable.ts";
import type { FlagProblem, Notice } from "./outcome.ts";
import { opensslCipher } from "./tls-names.ts";
import type { MemberUrl } from "./urls.ts";
import { securedUrls } from "./verify.ts";

/** Returns why a file cannot be read, in the operating system's words. Undefined if it can. */
export type FileProblem = (path: string) => string | undefined;

function problem(flag: string, message: string): FlagProblem {
  return { stage: "start", flag, message };
}

function certificateProblem(
  portKind: "client" | "peer",
  tls: TlsConfig,
  readable: FileProblem,
): FlagProblem | undefined {
  const prefix = portKind === "client" ? "" : "peer-";
  if ((tls.certFile === "") !== (tls.keyFile === "")) {
    const missing = tls.certFile === "" ? `--${prefix}cert-file` : `--${prefix}key-file`;
    const message = `KeyFile and CertFile must both be present[key: ${tls.keyFile}, cert: ${tls.certFile}]`;
    return problem(missing, message);
  }
  if (portKind === "peer" && tls.allowedCommonNames.length > 0 && tls.allowedHostnames.length > 0) {
    const flags = "--peer-cert-allowed-cn and --peer-cert-allowed-hostname";
    return problem("--peer-cert-allowed-cn", `${flags} are mutually exclusive`);
  }
  const files: readonly (readonly [string, string])[] = [
    [`--${prefix}cert-file`, tls.certFile],
    [`--${prefix}key-file`, tls.keyFile],
    [`--${prefix}trusted-ca-file`, tls.trustedCaFile],
    [portKind === "client" ? "--client-crl-file" : "--peer-crl-file", tls.crlFile],
    [`--${prefix}client-cert-file`, tls.clientCertFile],
    [`--${prefix}client-key-file`, tls.clientKeyFile],
  ];
  for (const [flag, path] of files) {
    const why = path === "" ? undefined : readable(path);
    if (why !== undefined) return problem(flag, `${why} (given by ${flag})`);
  }
  return undefined;
}

function address(url: MemberUrl): string {
  return url.host.includes(":") ? `[${url.host}]:${url.port}` : `${url.host}:${url.port}`;
}

/** Returns the cipher suites that etcd supports and this version of Node does not, for example those with RC4. */
function missingCiphers({ cipherSuites }: ServerConfig): string[] {
  const available = new Set(getCiphers());
  return cipherSuites.filter((suite) => !available.has(opensslCipher(suite)?.toLowerCase() ?? ""));
}

function cipherProblem(config: ServerConfig): FlagProblem | undefined {
  const { cipherSuites } = config;
  const unknown = cipherSuites.find((suite) => opensslCipher(suite) === undefined);
  if (unknown !== undefined) return problem("--cipher-suites", `unexpected TLS cipher suite ${quoteSetting(unknown)}`);
  if (!listensWithTls(config, "client") && !listensWithTls(config, "peer")) return undefined;
  if (cipherSuites.length === 0 || missingCiphers(config).length < cipherSuites.length) return undefined;
  return problem(
    "--cipher-suites",
    `this version of Node supports none of these cipher suites: ${cipherSuites.join(", ")}`,
  );
}

/** Checks certificates and https URLs. It reads the files, but does not parse them. */
export function verifyTls(config: ServerConfig, readable: FileProblem): FlagProblem | undefined {
  const cipher = cipherProblem(config);
  if (cipher !== undefined) return cipher;
  const { clientTls, peerTls } = config;
  if (config.selfSignedCertValidityYears === 0 && (isSelfSigned(clientTls) || isSelfSigned(peerTls))) {
    const message = "selfSignedCertValidity is invalid,it should be greater than 0";
    return problem("--self-signed-cert-validity", message);
  }
  const isBare = (tls: TlsConfig): boolean => config.clusterKey + tls.certFile + tls.keyFile === "" && !tls.autoTls;
  const peer = securedUrls(config.listenPeerUrls)[0];
  if (peer !== undefined && isBare(peerTls)) {
    const message = `cannot listen on TLS for ${address(peer)}: KeyFile and CertFile are not presented`;
    return problem("--peer-cert-file", message);
  }
  const given = "(--cert-file, --key-file) must be provided for";
  const clientBare = isBare(clientTls);
  const client = securedUrls([...config.listenClientUrls, ...config.listenClientHttpUrls])[0];
  if (client !== undefined && clientBare) {
    return problem("--cert-file", `TLS key/cert ${given} client url ${client.text} with HTTPS scheme`);
  }
  const both = config.listenClientHttpUrls.find((url) =>
    config.listenClientUrls.some((other) => other.port !== 0 && other.host === url.host && other.port === url.port),
  );
  if (both !== undefined) {
    const message = `cannot bind both --listen-client-urls and --listen-client-http-urls on the same url ${both.text}`;
    return problem("--listen-client-http-urls", message);
  }
  const metrics = securedUrls(config.listenMetricsUrls)[0];
  if (metrics !== undefined && clientBare) {
    return problem("--cert-file", `client TLS key/cert ${given} metrics secure url ${metrics.text}`);
  }
  return (
    certificateProblem("peer", peerTls, readable) ??
    certificateProblem("client", clientTls, readable) ??
    unenforcedProblem(config)
  );
}

/** Returns warnings about unused certificates and ignored options. */
export function tlsNotices(config: ServerConfig): Notice[] {
  const notices = unenforcedNotices(config);
  const warn = (message: string, fields: Notice["fields"]): void => {
    notices.push({ level: "warn", message, fields });
  };
  const look = (portKind: "peer" | "client", tls: TlsConfig, urls: readonly MemberUrl[]): void => {
    const flag = portKind === "peer" ? "--peer-client-cert-auth" : "--client-cert-auth";
    if ((tls.clientCertFile === "") !== (tls.clientKeyFile === "")) {
      const prefix = portKind === "peer" ? "--peer-client-" : "--client-";
      const [given, missing] = tls.clientCertFile === "" ? ["key-file", "cert-file"] : ["cert-file", "key-file"];
      const effect =
        portKind === "peer" && tls.certFile !== ""
          ? `connections to other members use it together with --peer-${missing}`
          : `it has no effect and enforces nothing; to require certificates, set --${portKind === "peer" ? "peer-" : ""}trusted-ca-file`;
      warn(`${prefix}${given} is given without ${prefix}${missing}; ${effect}`, { flag: prefix + given });
    }
    const fields = (url: MemberUrl): Notice["fields"] => ({ [`${portKind}-url`]: url.text });
    for (const url of urls) {
      if (url.scheme !== "http" && (portKind === "peer" || url.scheme !== "unix")) continue;
      if (tls.certFile !== "" || tls.keyFile !== "") {
        warn(`a ${portKind} URL has no TLS, so it does not use the certificate; change it to https`, fields(url));
      }
      if (tls.clientCertAuth)
        warn(`a ${portKind} URL has no TLS, so ${flag} does not protect it; change it to https`, fields(url));
    }
  };
  const missing = missingCiphers(config);
  if (missing.length > 0) {
    warn("this version of Node does not support some of the cipher suites; the member uses the others", {
      "cipher-suites": missing,
    });
  }
  if (config.peerTls.autoTls && !isSelfSigned(config.peerTls)) {
    warn("ignoring peer auto TLS since certs given", {});
  }
  if (config.clientTls.autoTls && !isSelfSigned(config.clientTls)) {
    warn("ignoring client auto TLS since certs given", {});
  }
  look("peer", config.peerTls, config.listenPeerUrls);
  look("client", config.clientTls, config.listenClientUrls);
  return notices;
}
