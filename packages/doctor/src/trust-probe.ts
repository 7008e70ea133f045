/**
 * Finds out which CAs a peer port trusts, for members that cannot try new connections themselves. A server names
 * them when it asks for a certificate. Node does not show that message, but in TLS 1.2 it is not encrypted.
 *
 * Source: RFC 5246 §6.2.1, §7.4.2 and §7.4.4.
 */
import { connect } from "node:net";
import { Duplex } from "node:stream";
import { connect as connectTls } from "node:tls";
import type { Endpoint } from "@quorate/client";
import { hostLookups } from "@quorate/platform";

export interface PortTrust {
  /** The certificates that the port shows, in DER. They contain the names of their issuers. */
  readonly chain: Buffer;
  /** The names of the CAs that it trusts, in DER. Empty if it names none. */
  readonly cas: readonly Buffer[];
}

const messageTypes = { certificate: 11, certificateRequest: 13, serverHelloDone: 14 } as const;
const receivedBytesMax = 256 * 1024;

/** Splits items whose header ends with their length. An incomplete last one is left out. */
function itemsOf(bytes: Buffer, headerBytes: number, lengthBytes: number): { type: number; body: Buffer }[] {
  const items = [];
  for (let at = 0; at + headerBytes <= bytes.length;) {
    const end = at + headerBytes + bytes.readUIntBE(at + headerBytes - lengthBytes, lengthBytes);
    if (end <= bytes.length) items.push({ type: bytes.readUInt8(at), body: bytes.subarray(at + headerBytes, end) });
    at = end;
  }
  return items;
}

/** Returns undefined until the first messages of the server are complete. */
function trustIn(received: Buffer): PortTrust | undefined {
  const messages = itemsOf(Buffer.concat(itemsOf(received, 5, 2).map(({ body }) => body)), 4, 3);
  const bodyOf = (wanted: number): Buffer | undefined => messages.find(({ type }) => type === wanted)?.body;
  const chain = bodyOf(messageTypes.certificate);
  const request = bodyOf(messageTypes.certificateRequest);
  if (chain === undefined || bodyOf(messageTypes.serverHelloDone) === undefined) return undefined;
  // The names follow the types of certificates and the algorithms of signatures.
  const names = request && itemsOf(request.subarray(1 + (request[0] ?? 0)), 2, 2)[1]?.body;
  return { chain, cas: names === undefined ? [] : itemsOf(names, 2, 2).map(({ body }) => body) };
}

/** Sends only the first message of a handshake. Undefined if the port does not answer it with TLS 1.2. Never rejects. */
export function readTrust({ host, port }: Endpoint, timeoutMs: number): Promise<PortTrust | undefined> {
  const { lookup } = hostLookups.forSocket();
  const raw = connect({ host, port, lookup, signal: AbortSignal.timeout(timeoutMs) }).on("error", () => undefined);
  const socket = new Duplex({
    read: () => undefined,
    write: (bytes: Buffer, _, done) => raw.write(bytes, () => done()),
  });
  const hello = connectTls({ socket, minVersion: "TLSv1.2", maxVersion: "TLSv1.2" }).on("error", () => undefined);
  let received = Buffer.alloc(0);
  raw.on("data", (bytes: Buffer) => {
    received = Buffer.concat([received, bytes]);
    if (received.length > receivedBytesMax || trustIn(received) !== undefined) raw.destroy();
  });
  return new Promise((resolve) =>
    raw.once("close", () => {
      hello.destroy();
      resolve(trustIn(received));
    }),
  );
}
