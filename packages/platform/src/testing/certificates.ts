import { execFileSync } from "node:child_process";
import { copyFileSync, mkdtempSync, readFileSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { X509Certificate } from "node:crypto";
import { TlsFiles } from "../tls/files.ts";
import type { TlsPolicy } from "../tls/policy.ts";

const newKey = ["-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes"];

/** Content of a certificate. By default it is valid for clients and servers, for 127.0.0.1, and for two days. */
export interface CertificateOptions {
  /** The certificate authority that signs it. Default: `ca`. */
  readonly ca?: string;
  readonly commonName?: string;
  /** Replaces the common name. */
  readonly subject?: string;
  /** Subject alternative names in OpenSSL's form. Empty means none. */
  readonly names?: string;
  /** Extended key usages. Empty means none. */
  readonly purposes?: string;
  /** A negative number creates an expired certificate. */
  readonly days?: number;
  /** The certificate can sign others. */
  readonly isAuthority?: boolean;
  /** The key is RSA, not ECDSA. */
  readonly isRsa?: boolean;
}

/** Optional files of a policy in addition to its own certificate. */
interface PolicyFiles {
  readonly client?: string;
  readonly ca?: string;
  readonly crl?: string;
}

/** Creates certificates with `openssl` in a temporary directory: `NAME.pem` and `NAME.key`. */
export class Certificates {
  readonly folder: string = mkdtempSync(join(tmpdir(), "quorate-tls-"));

  /** Creates a certificate authority. */
  authority(name: string, days = 2): void {
    const files = ["-keyout", `${name}.key`, "-out", `${name}.pem`];
    this.#openssl("req", "-x509", ...newKey, "-days", String(days), "-subj", `/CN=${name}`, ...files);
  }

  /** Creates a certificate signed by an authority. */
  certificate(name: string, options: CertificateOptions = {}): void {
    const {
      ca = "ca",
      commonName = name,
      subject = `/CN=${commonName}`,
      names = "IP:127.0.0.1",
      purposes = "serverAuth,clientAuth",
      days = 2,
      isAuthority = false,
    } = options;
    const extensions = [
      names && `subjectAltName=${names}`,
      purposes && `extendedKeyUsage=${purposes}`,
      isAuthority && "basicConstraints=critical,CA:TRUE",
    ].filter(Boolean);
    writeFileSync(this.path(`${name}.ext`), `${extensions.join("\n")}\n`);
    const key = options.isRsa === true ? ["-newkey", "rsa:2048", "-nodes"] : newKey;
    this.#openssl("req", ...key, "-subj", subject, "-keyout", `${name}.key`, "-out", `${name}.csr`);
    const signer = ["-CA", `${ca}.pem`, "-CAkey", `${ca}.key`, "-CAcreateserial", "-days", String(days)];
    const files = ["-in", `${name}.csr`, "-extfile", `${name}.ext`, "-out", `${name}.pem`];
    this.#openssl("x509", "-req", ...signer, ...files);
  }

  /**
   * Creates a revocation list as `NAME.pem` and `NAME.der`. Its time for the next update has passed.
   *
   * @param revoked names of certificates.
   */
  revocationList(name: string, revoked: readonly string[], ca = "ca"): void {
    const serials = revoked.map((one) => new X509Certificate(this.read(`${one}.pem`)).serialNumber);
    const rows = serials.map((serial) => `R\t400101000000Z\t200101000000Z\t${serial}\tunknown\t/CN=revoked\n`);
    writeFileSync(this.path(`${name}.txt`), rows.join(""));
    const list = `database=${name}.txt\ndefault_md=sha256\ncrl_extensions=extensions`;
    const extensions = "authorityKeyIdentifier=keyid:always"; // Go requires at least one extension.
    writeFileSync(this.path(`${name}.cnf`), `[ca]\ndefault_ca=list\n[list]\n${list}\n[extensions]\n${extensions}\n`);
    const times = ["-crl_lastupdate", "20200101000000Z", "-crl_nextupdate", "20200102000000Z"];
    const signer = ["-keyfile", `${ca}.key`, "-cert", `${ca}.pem`];
    this.#openssl("ca", "-config", `${name}.cnf`, "-gencrl", ...signer, ...times, "-out", `${name}.pem`);
    this.#openssl("crl", "-in", `${name}.pem`, "-outform", "DER", "-out", `${name}.der`);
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
   * Returns the policy of a member with the certificate `name`, which trusts the authority `ca`. The member uses the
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

  #openssl(...args: string[]): void {
    execFileSync("openssl", args, { cwd: this.folder, stdio: ["ignore", "ignore", "pipe"], timeout: 20_000 });
  }
}
