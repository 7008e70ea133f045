import { constants, type X509Certificate } from "node:crypto";
import { statSync } from "node:fs";
import { createSecureContext, type SecureContext, type SecureContextOptions } from "node:tls";
import { errorText } from "@quorate/base";
import { readBytes } from "../small-files.ts";
import { endsInBlock, keyPairProblem, parseCertificates, pemText } from "./pem.ts";
import type { CertificateInUse, TlsMaterial, TlsVersions, TrustedCas } from "./policy.ts";
import { dropsNamedCa, lacksNamedCa, missingCaText } from "./renewed-ca.ts";
import { parseRevocationLists, type RevocationList } from "./revocation-list.ts";
import { systemCaFile } from "./system-cas.ts";

/** Paths of PEM files. An empty text means "not given". */
export interface TlsFileNames {
  /** Listeners need a certificate. Outgoing connections need one only if the server requests it. */
  readonly certFile: string;
  readonly keyFile: string;
  /** A separate certificate for outgoing connections. */
  readonly clientCertFile: string;
  readonly clientKeyFile: string;
  /** Trusted CAs. Default: those of the operating system. */
  readonly trustedCaFile: string;
  /** A revocation list in DER or PEM. */
  readonly crlFile: string;
}

/** Called after files have changed. */
export interface TlsFileEvents {
  onRenewed(): void;
  /** The new certificates, keys or CAs cannot be used. The previous ones stay in force. */
  onProblem(error: Error): void;
  /** The new revocation list cannot be used. Listeners refuse all certificates until it is corrected. */
  onListProblem?(error: Error): void;
  /** The files are in use, but lack the certificate of a renewed CA. Also called after the first read. */
  onMissingCa?(message: string): void;
}

/**
 * No session tickets: a resumed session would skip the current revocation list and CAs. No renegotiation: it
 * would be another handshake, which nothing limits.
 */
const secureOptions = constants.SSL_OP_NO_TICKET | constants.SSL_OP_NO_RENEGOTIATION;

/** The options of every context, apart from its certificates. */
export const contextDefaults = ({ minVersion, maxVersion, ciphers }: TlsVersions): SecureContextOptions => ({
  minVersion,
  secureOptions,
  honorCipherOrder: true,
  // As in Go, a trusted CA need not be self-signed. Its own CA may be missing.
  allowPartialTrustChain: true,
  ...(maxVersion === undefined ? {} : { maxVersion }),
  ...(ciphers === undefined ? {} : { ciphers }),
});

/** Returns a text that changes when the file is written or replaced, even twice within one tick of the clock. */
export function stampOf(path: string): string {
  try {
    const { ino, size, ctimeNs } = statSync(path, { bigint: true });
    return `${ino}/${size}/${ctimeNs}`;
  } catch (error) {
    return errorText(error);
  }
}

/** Reads a file. @throws Error that names it. */
function read(path: string): Buffer {
  try {
    return readBytes(path);
  } catch (cause) {
    throw new Error(`open ${path}: ${(cause as NodeJS.ErrnoException).code ?? String(cause)}`, { cause });
  }
}

/** Reads and parses a file. @throws Error that names it. */
export function parsed<T>(file: string, parse: (bytes: Buffer) => T): T {
  const bytes = read(file);
  try {
    return parse(bytes);
  } catch (cause) {
    throw new Error(`${file}: ${errorText(cause)}`, { cause });
  }
}

function certificatesIn(file: string): CertificateInUse[] {
  return parsed(file, (bytes) => parseCertificates(pemText(bytes))).map((certificate) => ({ file, certificate }));
}

function readCas(file: string): TrustedCas & { readonly text: string } {
  const stamp = stampOf(file);
  return parsed(file, (bytes) => {
    const text = pemText(bytes);
    return { text, stamp, certificates: parseCertificates(text), isTruncated: endsInBlock(text) };
  });
}

const fromFile = (all: readonly CertificateInUse[], file: string): X509Certificate[] =>
  all.filter((one) => one.file === file).map((one) => one.certificate);

/** Reads a certificate and its key. @throws Error that names the files, if they cannot be used together. */
function readPair(certFile: string, keyFile: string): { readonly cert: string; readonly key: string } {
  const pair = { cert: pemText(read(certFile)), key: pemText(read(keyFile)) };
  const problem = keyPairProblem(pair.cert, pair.key);
  if (problem !== undefined) throw new Error(`certificate ${certFile}, key ${keyFile}: ${problem}`);
  return pair;
}

/** @throws Error that names the files, if OpenSSL refuses them. */
function contextOf(options: SecureContextOptions, certFile: string, keyFile: string): SecureContext {
  try {
    return createSecureContext(options);
  } catch (cause) {
    throw new Error(`certificate ${certFile}, key ${keyFile}: ${errorText(cause)}`, { cause });
  }
}

function attempt<T>(work: () => T): T | Error {
  try {
    return work();
  } catch (error) {
    return error instanceof Error ? error : new Error(String(error));
  }
}

/**
 * The certificates, keys and revocation lists for clients or for peers. Changed files are read again before the next
 * connection.
 */
export class TlsFiles {
  readonly #names: TlsFileNames;
  readonly #versions: TlsVersions;
  readonly #events: TlsFileEvents;
  readonly #paths: readonly string[];
  readonly #caFile: string;
  /** The state of the files at the last read, successful or not. */
  #stamp: string;
  #material: TlsMaterial;
  #isRefused = false;

  /**
   * Reads all files.
   *
   * @param verifies true if this side verifies certificates. Otherwise the system's CAs are not read.
   * @throws Error if a file cannot be read, or if a certificate does not match its key.
   */
  constructor(
    names: TlsFileNames,
    options: { readonly versions: TlsVersions; readonly verifies: boolean; readonly events: TlsFileEvents },
  ) {
    this.#names = names;
    this.#versions = options.versions;
    this.#events = options.events;
    this.#caFile = names.trustedCaFile || ((options.verifies ? systemCaFile() : undefined) ?? "");
    const { certFile, keyFile, clientCertFile, clientKeyFile, crlFile } = names;
    const paths = [certFile, keyFile, clientCertFile, clientKeyFile, this.#caFile, crlFile];
    this.#paths = paths.filter((path) => path !== "");
    this.#stamp = this.#stampNow();
    this.#material = { ...this.#readCertificates([]), revoked: this.#readList() };
  }

  /** Returns the current certificates and keys. The result is the same object until a file changes. */
  current(): TlsMaterial {
    const stamp = this.#stampNow();
    if (stamp === this.#stamp && !this.#hasListRecovered()) return this.#material;
    this.#stamp = stamp;
    // A faulty renewal of a certificate must not hold back a revocation, so each part is read by itself.
    const certificates = attempt(() => this.#readCertificates(this.#material.certificates));
    const list = attempt(() => this.#readList());
    this.#material = {
      ...(certificates instanceof Error ? this.#material : certificates),
      revoked: list instanceof Error ? this.#material.revoked : list,
      isListUnusable: list instanceof Error,
    };
    this.#isRefused = certificates instanceof Error || list instanceof Error;
    if (certificates instanceof Error) this.#events.onProblem(certificates);
    if (list instanceof Error) this.#events.onListProblem?.(list);
    if (!this.#isRefused) this.#events.onRenewed();
    return this.#material;
  }

  /** Whether `current` has last found a file that cannot be used. */
  get isRefused(): boolean {
    return this.#isRefused;
  }

  #stampNow(): string {
    return this.#paths.map(stampOf).join(" ");
  }

  /** A read can fail for a moment although the file is good, as when the process has no free descriptor. */
  #hasListRecovered(): boolean {
    return this.#material.isListUnusable === true && !(attempt(() => this.#readList()) instanceof Error);
  }

  #readList(): RevocationList[] {
    const { crlFile } = this.#names;
    return crlFile === "" ? [] : parsed(crlFile, parseRevocationLists);
  }

  /**
   * Reports certificates that do not fit their renewed CA. A start goes on, because Go's clients accept them.
   *
   * @throws Error if they fit the previous CAs.
   */
  #checkCas(certificates: readonly CertificateInUse[], previous: readonly CertificateInUse[]): void {
    const { certFile, clientCertFile, trustedCaFile } = this.#names;
    const cas = { before: fromFile(previous, trustedCaFile), after: fromFile(certificates, trustedCaFile) };
    for (const file of new Set([certFile, clientCertFile])) {
      const chain = fromFile(certificates, file);
      if (dropsNamedCa(chain, cas)) throw new Error(missingCaText(file, trustedCaFile));
      if (lacksNamedCa(chain, cas.after)) this.#events.onMissingCa?.(missingCaText(file, trustedCaFile));
    }
  }

  #readCertificates(previous: readonly CertificateInUse[]): Omit<TlsMaterial, "revoked"> {
    const { certFile, keyFile, clientCertFile, clientKeyFile, trustedCaFile } = this.#names;
    const own = [certFile, clientCertFile].filter((path) => path !== "").flatMap(certificatesIn);
    const cas = trustedCaFile === "" ? undefined : readCas(trustedCaFile);
    const certificates = own.concat(
      cas?.certificates.map((certificate) => ({ file: trustedCaFile, certificate })) ?? [],
    );
    this.#checkCas(certificates, previous);
    const ca = cas?.text ?? (this.#caFile === "" ? undefined : pemText(read(this.#caFile)));
    const server = this.#contextOptions(certFile, keyFile, ca);
    const client = clientCertFile === "" ? server : this.#contextOptions(clientCertFile, clientKeyFile, ca);
    const serverContext = contextOf(server, certFile, keyFile);
    return {
      server,
      serverContext,
      clientContext: client === server ? serverContext : contextOf(client, clientCertFile, clientKeyFile),
      certificates,
      cas,
    };
  }

  #contextOptions(certFile: string, keyFile: string, ca: string | undefined): SecureContextOptions {
    return {
      ...contextDefaults(this.#versions),
      ...(certFile === "" ? {} : readPair(certFile, keyFile)),
      ...(ca === undefined ? {} : { ca }),
    };
  }
}
