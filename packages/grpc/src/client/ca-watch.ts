/** Notices when a client stops trusting the server of an open connection. */
import { X509Certificate } from "node:crypto";
import type { ConnectionOptions, TLSSocket } from "node:tls";
import type { Clock } from "@quorate/base";

const checkMs = 5000;
/** The time for running calls. */
const graceMs = 1000;

const keysIn = (ca: string): X509Certificate["publicKey"][] =>
  (ca.match(/-----BEGIN CERTIFICATE-----[^-]*-----END CERTIFICATE-----/g) ?? []).map(
    (pem) => new X509Certificate(pem).publicKey,
  );

/** True if a CA is gone, and none of the rest has signed the certificate itself. A new handshake then decides. */
function isInDoubt(socket: TLSSocket, before: string, now: string): boolean {
  const keys = keysIn(now);
  // A file without any CA is being written.
  if (keys.length === 0 || keysIn(before).every((old) => keys.some((key) => key.equals(old)))) return false;
  const certificate = new X509Certificate(socket.getPeerCertificate().raw);
  return !keys.some((key) => certificate.verify(key));
}

/**
 * Reads the CAs again while a connection is open. If the server is in doubt, calls `drain`, and then cuts it.
 *
 * @param used the options of the handshake.
 */
export function watchTrustedCas(
  clock: Clock,
  socket: TLSSocket,
  {
    used: { ca, rejectUnauthorized },
    read,
  }: { readonly used: ConnectionOptions; readonly read: () => ConnectionOptions },
  drain: () => void,
): void {
  if (typeof ca !== "string" || rejectUnauthorized === false) return;
  const mustEnd = (): boolean => {
    try {
      const now = read().ca;
      return typeof now === "string" && now !== ca && isInDoubt(socket, ca, now);
    } catch {
      return false; // The next connection reports why the options cannot be used.
    }
  };
  const check = (): void => {
    const isOver = mustEnd();
    timer = isOver ? clock.startTimer(graceMs, () => socket.destroy()) : clock.startTimer(checkMs, check);
    if (isOver) drain();
  };
  let timer = clock.startTimer(checkMs, check);
  socket.once("close", () => timer.cancel());
}
