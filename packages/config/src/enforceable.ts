/** Finds flags that restrict who may connect but cannot take effect. The operator may rely on them. */
import type { ServerConfig, TlsConfig } from "./config.ts";
import type { FlagProblem, Notice } from "./outcome.ts";
import type { MemberUrl } from "./urls.ts";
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

/** A restriction that keeps nobody from its port. */
interface Unenforced extends Pick<Restriction, "flag" | "dials"> {
  readonly why: string;
}

const isForThisMachine = ({ scheme, text }: MemberUrl): boolean =>
  scheme === "unix" || /^http:\/\/(127\.[\d.]+|localhost|\[::1\]):/.test(text);

/** TLS only for metrics protects no keys. That is meant only if no other machine can reach them. */
function hasTlsPort(config: ServerConfig, portKind: "client" | "peer"): boolean {
  const urls = [...config.listenClientUrls, ...config.listenClientHttpUrls];
  const isOpen = portKind === "client" && securedUrls(urls).length === 0 && !urls.every(isForThisMachine);
  return listensWithTls(config, portKind) && !isOpen;
}

/** Tells whether a port admits only those with a trusted certificate. Call it after `unenforcedProblem`. */
export function asksForCertificates(config: ServerConfig, portKind: "client" | "peer"): boolean {
  const tls = portKind === "client" ? config.clientTls : config.peerTls;
  const asks = config.clusterKey !== "" || restrictions(portKind, tls).some((one) => one.asks);
  return asks && hasTlsPort(config, portKind);
}

function unenforcedAt(config: ServerConfig, portKind: "client" | "peer"): Unenforced[] {
  const [tls, prefix] = portKind === "client" ? [config.clientTls, "--"] : [config.peerTls, "--peer-"];
  const given = restrictions(portKind, tls);
  const because = (why: string): Unenforced[] => given.map(({ flag, dials }) => ({ flag, dials, why }));
  if (!hasTlsPort(config, portKind)) {
    return because(
      `no ${portKind} URL uses TLS, so everyone can connect without a certificate; use https:// in --listen-${portKind}-urls`,
    );
  }
  if (isSelfSigned(tls)) {
    const why = `${prefix}auto-tls accepts every client certificate; set ${prefix}cert-file instead of ${prefix}auto-tls`;
    // The member then verifies no server either.
    return given.map(({ flag }) => ({ flag, dials: false, why }));
  }
  if (given.some(({ asks }) => asks)) return [];
  return because(
    `the server does not request certificates from ${portKind}s, so everyone can connect; set ${prefix}trusted-ca-file`,
  );
}

const unenforced = (config: ServerConfig): Unenforced[] => [
  ...unenforcedAt(config, "client"),
  ...unenforcedAt(config, "peer"),
];

/** Refuses a restriction without any effect. Its port would look protected, but accept everyone. */
export function unenforcedProblem(config: ServerConfig): FlagProblem | undefined {
  const first = unenforced(config).find(({ dials }) => !dials);
  if (first === undefined) return undefined;
  const { flag, why } = first;
  return { stage: "start", flag, message: `${flag} cannot be enforced: ${why}, or remove ${flag}` };
}

/** Warns of each restriction that applies only to outgoing connections, as while a cluster moves to TLS. */
export const unenforcedNotices = (config: ServerConfig): Notice[] =>
  unenforced(config).map(({ flag, why }) => ({
    level: "warn",
    message: `${flag} is not enforced: ${why}; it applies only to this member's connections to https:// URLs`,
    fields: { flag },
  }));
