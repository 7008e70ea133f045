/** Creates a certificate in memory, without `openssl`. */
import { generateKeyPairSync, sign, X509Certificate } from "node:crypto";

function der(tag: number, ...parts: Uint8Array[]): Buffer {
  const body = Buffer.concat(parts);
  const { length } = body;
  const size = length < 128 ? [length] : length < 256 ? [0x81, length] : [0x82, length >> 8, length & 0xff];
  return Buffer.concat([Buffer.from([tag, ...size]), body]);
}

const sequence = (...parts: Uint8Array[]): Buffer => der(0x30, ...parts);
const timeOf = (ms: number): Buffer =>
  der(0x18, Buffer.from(new Date(ms).toISOString().replaceAll(/[-:T]|\.\d+/g, "")));

/** Returns a self-signed certificate for `localhost` and its key, as PEM. Source: RFC 5280 §4.1, and RFC 8410. */
export function selfSigned(endMs: number): { cert: string; key: string } {
  const { publicKey, privateKey } = generateKeyPairSync("ed25519");
  const ed25519 = sequence(der(0x06, Buffer.from([43, 101, 112])));
  const commonName = sequence(der(0x06, Buffer.from([85, 4, 3])), der(0x0c, Buffer.from("localhost")));
  const name = sequence(der(0x31, commonName));
  const serial = der(0x02, Buffer.from([1]));
  const validity = sequence(timeOf(0), timeOf(endMs));
  const signed = sequence(serial, ed25519, name, validity, name, publicKey.export({ type: "spki", format: "der" }));
  const signature = der(0x03, Buffer.from([0]), sign(null, signed, privateKey));
  return {
    cert: new X509Certificate(sequence(signed, ed25519, signature)).toString(),
    key: privateKey.export({ type: "pkcs8", format: "pem" }).toString(),
  };
}
