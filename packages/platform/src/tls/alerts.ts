/**
 * Tells a client why its certificate is refused. Node checks a certificate only at the end of the handshake, and has no
 * call that sends an alert. So this file writes the record to the TCP socket. It decides nothing about access.
 *
 * ```
 * TLS 1.2   21 | 3 3 | length | 2 (fatal) | alert
 * TLS 1.3   23 | 3 3 | length | encrypted( 2 (fatal) | alert | 21 ) | tag
 * ```
 *
 * docs/adr/0020-tls-alerts.md shows why no second record with the same key and nonce is sent.
 *
 * Source: RFC 5246 §7.2; RFC 8446 §5.2, §5.3, §7.1 and §7.3.
 */
import { type CipherGCMTypes, createCipheriv, createHmac } from "node:crypto";
import type { Socket } from "node:net";
import type { Server, TLSSocket } from "node:tls";
import { alertFor } from "./handshake-errors.ts";

const alertType = 21;
const dataType = 23;
const fatal = 2;
const tagBytes = 16;
const ivBytes = 12;

const suites: Readonly<Record<string, { cipher: string; hash: string; keyBytes: number }>> = {
  TLS_AES_128_GCM_SHA256: { cipher: "aes-128-gcm", hash: "sha256", keyBytes: 16 },
  TLS_AES_256_GCM_SHA384: { cipher: "aes-256-gcm", hash: "sha384", keyBytes: 32 },
  TLS_CHACHA20_POLY1305_SHA256: { cipher: "chacha20-poly1305", hash: "sha256", keyBytes: 32 },
};

/** HKDF-Expand-Label without a context, for at most one block. */
function expand(hash: string, secret: Buffer, label: string, bytes: number): Buffer {
  const name = Buffer.from(`tls13 ${label}`);
  return createHmac(hash, secret)
    .update(Uint8Array.of(0, bytes, name.length, ...name, 0, 1))
    .digest()
    .subarray(0, bytes);
}

function recordOf(socket: TLSSocket, alert: number, secret: Buffer | undefined): Uint8Array | undefined {
  if (socket.getProtocol() === "TLSv1.2") return Uint8Array.of(alertType, 3, 3, 0, 2, fatal, alert);
  const suite = secret && suites[socket.getCipher().standardName];
  if (secret === undefined || suite === undefined) return undefined;
  const content = Uint8Array.of(fatal, alert, alertType);
  const header = Uint8Array.of(dataType, 3, 3, 0, content.length + tagBytes);
  // This is the first and only record with this key, so its nonce is the IV.
  const key = expand(suite.hash, secret, "key", suite.keyBytes);
  const iv = expand(suite.hash, secret, "iv", ivBytes);
  const cipher = createCipheriv(suite.cipher as CipherGCMTypes, key, iv, { authTagLength: tagBytes }).setAAD(header);
  return Buffer.concat([header, cipher.update(content), cipher.final(), cipher.getAuthTag()]);
}

/** Node tells this publicly only in the same step in which it closes the connection. */
const verificationErrorOf = (socket: TLSSocket): NodeJS.ErrnoException | undefined =>
  (socket as { ssl?: { verifyError?(): Error | null } }).ssl?.verifyError?.() ?? undefined;

/** Sends an alert to each client whose certificate the server cannot verify. The server must have `rejectUnauthorized`. */
export class Alerts {
  readonly #rawSocketOf: (socket: TLSSocket) => Socket;
  /** Only during a handshake of TLS 1.3. */
  readonly #secrets: WeakMap<TLSSocket, Buffer> = new WeakMap();
  /** The bytes that the TCP socket had written when the client's `Finished` arrived. None of them has used the secret. */
  readonly #handshakeBytes: WeakMap<TLSSocket, number> = new WeakMap();
  readonly #errors: WeakMap<TLSSocket, Error> = new WeakMap();

  constructor(server: Server, rawSocketOf: (socket: TLSSocket) => Socket) {
    this.#rawSocketOf = rawSocketOf;
    server.on("keylog", (line, socket) => {
      const [label, , secret = ""] = line.toString().trim().split(" ");
      if (label === "CLIENT_TRAFFIC_SECRET_0") this.#handshakeBytes.set(socket, rawSocketOf(socket).bytesWritten);
      if (label === "SERVER_TRAFFIC_SECRET_0") this.#secrets.set(socket, Buffer.from(secret, "hex"));
      else if (label !== "CLIENT_RANDOM") return;
      socket.prependOnceListener("secure", () => {
        const error = verificationErrorOf(socket);
        if (error?.code === undefined) return;
        this.#errors.set(socket, error);
        // Node's listener comes next, and destroys the socket for the same error.
        this.#write(socket, alertFor(error.code));
      });
      socket.once("secure", () => this.#secrets.delete(socket));
    });
  }

  /** Returns why OpenSSL has refused the certificate. Node keeps only a code, which is `UNSPECIFIED` for many causes. */
  errorOf(socket: TLSSocket): Error | undefined {
    return this.#errors.get(socket);
  }

  /**
   * Sends the alert, and destroys the socket. Call this within the event that ends the handshake. Until that event
   * returns, Node holds back the last messages of the server, so the alert takes their place.
   */
  send(socket: TLSSocket, alert: number): void {
    this.#write(socket, alert);
    // OpenSSL would use the alert's nonce for its next record. This closes the TCP socket at once. Do not close that one
    // first: Node then frees the state of OpenSSL while the handshake uses it, and crashes.
    socket.destroy();
  }

  #write(socket: TLSSocket, alert: number): void {
    const raw = this.#rawSocketOf(socket);
    if (raw === socket || socket.destroyed) return;
    // A count of 0 would mean that Node does not count the records of OpenSSL.
    const isKeyUnused = raw.bytesWritten > 0 && raw.bytesWritten === this.#handshakeBytes.get(socket);
    const record = recordOf(socket, alert, isKeyUnused ? this.#secrets.get(socket) : undefined);
    if (record !== undefined) raw.write(record);
  }
}
