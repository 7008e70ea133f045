/** Finds flags that restrict who may connect but cannot take effect. The operator may rely on them. */
import type { ServerConfig, TlsConfig } from "./config.ts";
import type { FlagProblem, Notice } from "./outcome.ts";
import { securedUrls } from "./verify.ts";

interface Restriction {
  readonly flag: string;
  readonly isGiven: boolean;
  /** The flag makes the listener request certificates. The other flags only restrict which ones are accepted. */
  readonly asks: boolean;
  /** The flag also applies to outgoing connections, so it has an effect without a TLS listener. */
  readonly dials: boolean;
}

function restrictions(portKind: "client" | "peer", tls: TlsConfig): Restriction[] {
  const prefix = portKind === "client" ? "--" : "--peer-";
  const one = (flag: string, isGiven: boolean, asks: boolean, dials: boolean): Restriction => {
    return { flag, isGiven, asks, dials: dials && portKind === "peer" };
  };
  return [
    one(`${prefix}client-cert-auth`, tls.clientCertAuth, true, false),
    one(`${prefix}trusted-ca-file`, tls.trustedCaFile !== "", true, true),
    one(`--${portKind}-crl-file`, tls.crlFile !== "", false, true),
    one(portKind === "peer" ? "--peer-cert-allowed-cn" : "allowed-cn", tls.allowedCommonNames.length > 0, false, false),
    one(`--${portKind}-cert-allowed-hostname`, tls.allowedHostnames.length > 0, false, false),
  ].filter(({ isGiven }) => isGiven);
}

/** Tells whether the server creates its own certificate, because the operator gave none. */
export const isSelfSigned = (tls: TlsConfig): boolean => tls.autoTls && tls.certFile === "" && tls.keyFile === "";

/** Tells whether a listener for clients, or for peers, uses TLS. */
export function listensWithTls(config: ServerConfig, portKind: "client" | "peer"): boolean {
  const clientUrls = [...config.listenClientUrls, ...config.listenClientHttpUrls, ...config.listenMetricsUrls];
  return securedUrls(portKind === "client" ? clientUrls : config.listenPeerUrls).length > 0;
}

/** Refuses a restriction on a port with a self-signed certificate. Such a port looks protected, but accepts everyone. */
export function selfSignedProblem(config: ServerConfig): FlagProblem | undefined {
  for (const [portKind, tls, prefix] of [
    ["client", config.clientTls, "--"],
    ["peer", config.peerTls, "--peer-"],
  ] as const) {
    const flag = restrictions(portKind, tls)[0]?.flag;
    if (flag === undefined || !isSelfSigned(tls) || !listensWithTls(config, portKind)) continue;
    const why = `${prefix}auto-tls accepts every client certificate; set ${prefix}cert-file instead of ${prefix}auto-tls`;
    return { stage: "start", flag, message: `${flag} cannot be enforced: ${why}` };
  }
  return undefined;
}

/** Returns a warning for each restriction that has no effect. etcd starts with them too. */
export function unenforcedNotices(config: ServerConfig): Notice[] {
  const notices: Notice[] = [];
  for (const [portKind, tls, prefix] of [
    ["client", config.clientTls, "--"],
    ["peer", config.peerTls, "--peer-"],
  ] as const) {
    const given = restrictions(portKind, tls);
    const isAsking = given.some(({ asks }) => asks);
    for (const { flag, dials } of given) {
      const warn = (why: string): void => {
        const rest = dials ? "; it applies only to this member's connections to https:// URLs" : "";
        notices.push({ level: "warn", message: `${flag} is not enforced: ${why}${rest}`, fields: { flag } });
      };
      if (!listensWithTls(config, portKind)) {
        warn(
          `no ${portKind} URL uses TLS, so everyone can connect without a certificate; use https:// in --listen-${portKind}-urls`,
        );
      } else if (!isAsking) {
        warn(
          `the server does not request certificates from ${portKind}s, so everyone can connect; set ${prefix}trusted-ca-file`,
        );
      }
    }
  }
  return notices;
}
