import "reflect-metadata";
import { createPrivateKey, generateKeyPairSync, X509Certificate } from "node:crypto";
import { copyFileSync, mkdtempSync, readFileSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import * as x509 from "@peculiar/x509";
import { TlsFiles } from "../tls/files.ts";
import type { TlsPolicy } from "../tls/policy.ts";
import { hostExtensions } from "../tls/self-signed.ts";
import { nameConstraint, signCertificate, type Signer, signRevocationList } from "./signing.ts";

const dayMs = 86_400_000;

const newKeyPair = {
  ec: () => generateKeyPairSync("ec", { namedCurve: "P-256" }),
  rsa: () => generateKeyPairSync("rsa", { modulusLength: 2048 }),
  ed25519: () => generateKeyPairSync("ed25519"),
};

const listOf = (text: string): string[] => (text === "" ? [] : text.split(","));

/** Content of a certificate. By default it is valid for clients and servers, for 127.0.0.1, and for two days. */
export interface CertificateOptions {
  /** The CA that signs it. Default: `ca`. */
  readonly ca?: string;
  readonly commonName?: string;
  /** Replaces the common name, for example `/O=tests`. */
  readonly subject?: string;
  /** Subject alternative names in OpenSSL's form. Empty means none. */
  readonly names?: string;
  /** Extended key usages. Empty means none. */
  readonly purposes?: string;
  /** A negative number creates an expired certificate. */
  readonly days?: number;
  /** The time since its issue. */
  readonly ageDays?: number;
  /** The certificate can sign others. */
  readonly isCa?: boolean;
  /** Default: `ec`. */
  readonly keyType?: "ec" | "rsa" | "ed25519";
  /** The certificate names the serial number of its CA, as those of easy-rsa do. */
  readonly namesCaSerial?: boolean;
  /** In hexadecimal. Default: a random one. */
  readonly serial?: string;
  /** The name constraint of a CA. */
  readonly permittedDomain?: string;
}

/** Optional files of a policy in addition to its own certificate. */
interface PolicyFiles {
  readonly client?: string;
  readonly ca?: string;
  readonly crl?: string;
}

/** Creates certificates in a temporary directory: `NAME.pem` and `NAME.key`. */
export class Certificates {
  readonly folder: string = mkdtempSync(join(tmpdir(), "quorate-tls-"));

  /** Creates a CA. */
  createCa(name: string, days = 2, keyType: CertificateOptions["keyType"] = "ec"): void {
    this.certificate(name, { ca: name, isCa: true, names: "", purposes: "", days, keyType });
  }

  /** Creates a CA with the subject and the key of the CA `ca`, and a new serial number. */
  renewCa(name: string, keyId?: string): void {
    const own = { ...this.#signer("ca"), keyId };
    const validity = { notBefore: new Date(), notAfter: new Date(Date.now() + 100 * dayMs) };
    const extensions = [new x509.BasicConstraintsExtension(true, undefined, true)];
    writeFileSync(this.path(`${name}.pem`), signCertificate(own, own, validity, extensions));
    copyFileSync(this.path("ca.key"), this.path(`${name}.key`));
  }

  /** Creates a certificate signed by a CA. */
  certificate(name: string, options: CertificateOptions = {}): void {
    const {
      ca = "ca",
      commonName = name,
      subject = `/CN=${commonName}`,
      names = "IP:127.0.0.1",
      purposes = "serverAuth,clientAuth",
      days = 2,
      ageDays = 0,
      isCa = false,
      keyType = "ec",
    } = options;
    const usages = listOf(purposes).map((purpose) => x509.ExtendedKeyUsage[purpose as "serverAuth" | "clientAuth"]);
    const extensions = [
      ...hostExtensions(listOf(names).map((host) => host.replace(/^(IP|DNS):/, ""))),
      ...(usages.length > 0 ? [new x509.ExtendedKeyUsageExtension(usages)] : []),
      ...(isCa ? [new x509.BasicConstraintsExtension(true, undefined, true)] : []),
      ...(options.permittedDomain === undefined ? [] : [nameConstraint(options.permittedDomain)]),
    ];
    const own = { name: new x509.Name(subject.slice(1).replaceAll("/", ", ")), key: newKeyPair[keyType]().privateKey };
    const notAfter = new Date(Date.now() + days * dayMs);
    const notBefore = new Date(notAfter.getTime() - (Math.abs(days) + ageDays) * dayMs);
    const pem = signCertificate(
      own,
      ca === name ? own : this.#signer(ca, options.namesCaSerial),
      { notBefore, notAfter },
      extensions,
      options.serial,
    );
    writeFileSync(this.path(`${name}.key`), own.key.export({ type: "pkcs8", format: "pem" }), { mode: 0o600 });
    writeFileSync(this.path(`${name}.pem`), pem);
  }

  /**
   * Creates a revocation list as `NAME.pem` and `NAME.der`. Its time for the next update has passed.
   *
   * @param revoked names of certificates.
   */
  revocationList(name: string, revoked: readonly string[], ca = "ca"): void {
    const serials = revoked.map((one) => new X509Certificate(this.read(`${one}.pem`)).serialNumber);
    const list = signRevocationList(this.#signer(ca), serials);
    writeFileSync(this.path(`${name}.der`), list);
    writeFileSync(this.path(`${name}.pem`), `${x509.PemConverter.encode(list, "X509 CRL")}\n`);
  }

  path(file: string): string {
    return join(this.folder, file);
  }

  read(file: string): string {
    return readFileSync(this.path(file), "utf8");
  }

  /** Replaces `file` with the content of `source` by a rename, as tools that renew certificates do. */
  replace(file: string, source: string): void {
    copyFileSync(this.path(source), this.path(`${file}.new`));
    renameSync(this.path(`${file}.new`), this.path(file));
  }

  /**
   * Returns the policy of a member with the certificate `name`, which trusts the CA `ca`. The member uses the
   * certificate `client` for outgoing connections, if given.
   */
  policy(name: string, rest: Partial<TlsPolicy> & PolicyFiles = {}): TlsPolicy {
    const { client, ca = "ca", crl, ...settings } = rest;
    const names = {
      certFile: this.path(`${name}.pem`),
      keyFile: this.path(`${name}.key`),
      clientCertFile: client === undefined ? "" : this.path(`${client}.pem`),
      clientKeyFile: client === undefined ? "" : this.path(`${client}.key`),
      trustedCaFile: this.path(`${ca}.pem`),
      crlFile: crl === undefined ? "" : this.path(crl),
    };
    const versions = { minVersion: "TLSv1.2", maxVersion: undefined, ciphers: undefined } as const;
    const events = { onRenewed: () => undefined, onProblem: () => undefined };
    const files = new TlsFiles(names, { versions, verifies: true, events });
    return {
      material: () => files.current(),
      requireClientCertificate: true,
      allowedCommonNames: [],
      allowedHostnames: [],
      checkClientAddress: true,
      trustAnyServer: false,
      ...settings,
    };
  }

  remove(): void {
    rmSync(this.folder, { recursive: true, force: true });
  }

  #signer(ca: string, hasSerial = false): Signer {
    const { subjectName, serialNumber } = new x509.X509Certificate(this.read(`${ca}.pem`));
    return {
      name: subjectName,
      key: createPrivateKey(this.read(`${ca}.key`)),
      serial: hasSerial ? serialNumber : undefined,
    };
  }
}
