/** Tells to whom the client port and the peer port are open, and what a certificate at the peer port proves. */
import type { X509Certificate } from "node:crypto";
import type { Socket } from "node:net";
import { TLSSocket } from "node:tls";
import type { MemberOptions, PeerCaller } from "@quorate/member";
import { commonName, revokedInChain, type TlsPolicy } from "@quorate/platform";
import { listensWithTls, securedUrls, type ServerConfig } from "@quorate/config";
import type { TlsPolicies } from "./policies.ts";

/** The client port knows a user by the common name, which also outlives a renewal. */
const nameOf = (certificate: X509Certificate): string =>
  commonName(certificate) ?? certificate.subjectAltName ?? certificate.fingerprint256;

const isSignedBy = (one: X509Certificate, issuer: X509Certificate): boolean =>
  one.issuer === issuer.subject && one.verify(issuer.publicKey);

const areRelated = (a: X509Certificate, b: X509Certificate): boolean =>
  a.publicKey.equals(b.publicKey) || isSignedBy(a, b) || isSignedBy(b, a);

const certificatesIn = (policy: TlsPolicy | undefined, path: string): X509Certificate[] =>
  policy?.material().certificates.flatMap(({ file, certificate }) => (file === path ? certificate : [])) ?? [];

/** A certificate without any name has a new fingerprint after each renewal. */
const publishedNamesMax = 16;

export class PortAccess {
  readonly #config: ServerConfig;
  readonly #tls: TlsPolicies;
  #publishedNames: readonly string[] = [];

  constructor(config: ServerConfig, tls: TlsPolicies) {
    this.#config = config;
    this.#tls = tls;
  }

  get #requiresCertificates(): boolean {
    return this.#tls.client?.requireClientCertificate === true && listensWithTls(this.#config, "client");
  }

  get #ownNames(): string[] {
    const { certFile, clientCertFile } = this.#config.peerTls;
    const paths = [certFile, clientCertFile].filter((path) => path !== "");
    return paths.flatMap((path) => certificatesIn(this.#tls.peer, path).slice(0, 1).map(nameOf));
  }

  /** What the member publishes. Its earlier names stay, because open connections still show the old certificate. */
  get terms(): Pick<MemberOptions, "requiresCertificates" | "certificateNames"> {
    const certificateNames = (): readonly string[] => {
      this.#publishedNames = [...new Set([...this.#ownNames, ...this.#publishedNames])].slice(0, publishedNamesMax);
      return this.#publishedNames;
    };
    return { requiresCertificates: this.#requiresCertificates, certificateNames };
  }

  /** Returns the CAs that only the peer port trusts. Undefined if no certificate of a client opens that port. */
  #unsharedCas(): X509Certificate[] | undefined {
    const { clientTls, peerTls } = this.#config;
    const { client, peer, ring } = this.#tls;
    if (ring !== undefined || !this.#requiresCertificates || peerTls.allowedCommonNames.length > 0) return undefined;
    // The CAs of the system may include any other.
    if (clientTls.trustedCaFile === "" || peerTls.trustedCaFile === "") return [];
    const ofClients = certificatesIn(client, clientTls.trustedCaFile);
    const ofPeers = certificatesIn(peer, peerTls.trustedCaFile);
    const unshared = ofPeers.filter((one) => !ofClients.some((other) => areRelated(one, other)));
    return unshared.length === ofPeers.length ? undefined : unshared;
  }

  callerAt(socket: Socket): PeerCaller {
    const { client, peer } = this.#tls;
    if (!(socket instanceof TLSSocket) || peer?.requireClientCertificate !== true) return { kind: "anonymous" };
    const unshared = this.#unsharedCas();
    if (unshared === undefined || client === undefined) return { kind: "member" };
    // A connection that has closed meanwhile shows none.
    const certificate = socket.getPeerX509Certificate();
    if (certificate === undefined) return { kind: "client", name: "", isRevoked: false };
    if (unshared.some((ca) => isSignedBy(certificate, ca))) return { kind: "member" };
    const name = nameOf(certificate);
    const isRevoked = revokedInChain(certificate, client.material()) !== undefined;
    return this.#ownNames.includes(name) && !isRevoked ? { kind: "member" } : { kind: "client", name, isRevoked };
  }

  /** The labels of `quorate_ports_info`. */
  openTo(hasUsers: boolean): Record<"client_port" | "peer_port", string> {
    const { listenPeerUrls } = this.#config;
    const isOpen =
      this.#tls.peer?.requireClientCertificate !== true || securedUrls(listenPeerUrls).length < listenPeerUrls.length;
    return {
      client_port: hasUsers ? "users" : this.#requiresCertificates ? "clients" : "everyone",
      peer_port: isOpen ? "everyone" : this.#unsharedCas() === undefined ? "members" : "clients",
    };
  }
}
