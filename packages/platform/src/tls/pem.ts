/** Reads certificates and keys as people save them, and names the cause if they cannot be used. */
import { createPrivateKey, type KeyObject, X509Certificate } from "node:crypto";
import { errorText } from "@quorate/base";
import { decodeText } from "../decode-text.ts";

/** A block of base64 at the start of a line or directly after another block. A block after `#` stays disabled. */
const block = /(?<=(?:^|-----)[ \t\ufeff\u00a0"']{0,80})-----BEGIN ([A-Z0-9 ]+)-----([\w+/=\s]*)-----END \1-----/gm;
const certificateBlock = /-----BEGIN CERTIFICATE-----[\s\S]*?-----END CERTIFICATE-----/g;

/**
 * Returns the text of a PEM file in the form that OpenSSL reads. It undoes what editors and copying do: UTF-16, byte
 * order marks, indentation, quotation marks, and line breaks that were lost or written as `\n`.
 */
export function pemText(bytes: Uint8Array): string {
  return decodeText(bytes)
    .replace(/\\[rn]/g, "\n")
    .replace(block, (_block, label: string, body: string) => {
      const lines = body.replace(/\s/g, "").match(/.{1,64}/g) ?? [];
      return `\n-----BEGIN ${label}-----\n${lines.join("\n")}\n-----END ${label}-----\n`;
    });
}

/** Says what a file contains instead of the expected block, as the end of a message. Empty if that is unknown. */
function otherContent(text: string): string {
  if (text.trim() === "") return "; it is empty";
  // "-----BEGIN" in base64.
  if (text.trimStart().startsWith("LS0tLS1CRUdJT")) return "; it is encoded with base64: decode it with 'base64 -d'";
  const label = /-----BEGIN ([A-Z0-9 ]+)-----/.exec(text)?.[1];
  if (label !== undefined) {
    return text.includes(`-----END ${label}-----`) ? `; it contains a block "${label}"` : "; it is truncated";
  }
  // DER begins with the tag of a sequence, which is the digit 0 in ASCII.
  const isDer = text.startsWith("0") && text.includes("\ufffd");
  return isDer ? "; it is binary (DER or PKCS #12): convert it to PEM with openssl" : "";
}

/**
 * Parses all certificates of a file. OpenSSL accepts a file of CAs without any, and then trusts nobody.
 *
 * @param text from `pemText`.
 * @throws Error if there is none, or if one is damaged.
 */
export function parseCertificates(text: string): X509Certificate[] {
  const blocks = text.match(certificateBlock);
  if (blocks === null) throw new Error(`the file contains no certificate${otherContent(text)}`);
  try {
    return blocks.map((one) => new X509Certificate(one));
  } catch (cause) {
    throw new Error(`a certificate is damaged: ${errorText(cause)}`, { cause });
  }
}

/** Tells whether a file ends within a block. OpenSSL reads the blocks before it without an error. */
export function endsInBlock(text: string): boolean {
  const rest = text.split(/-----END [A-Z0-9 ]+-----/).at(-1) ?? "";
  const lastLine = rest.slice(rest.lastIndexOf("\n") + 1).trimStart();
  return /^\s*-----BEGIN /m.test(rest) || (lastLine !== "" && "-----BEGIN ".startsWith(lastLine));
}

function missingBlock(input: "certificate" | "key", text: string): string {
  const what = text.includes("-----BEGIN ") ? `a ${input === "key" ? "private key" : input}` : "any PEM data";
  return `tls: failed to find ${what} in ${input} input${otherContent(text)}`;
}

function mismatch([own, ...issuers]: readonly X509Certificate[], key: KeyObject): string | undefined {
  if (own === undefined || own.checkPrivateKey(key)) return undefined;
  const problem = "tls: private key does not match public key";
  if (issuers.some((issuer) => issuer.checkPrivateKey(key))) {
    return `${problem}: it belongs to a later certificate in the file; put that one first`;
  }
  const [expected, found] = [own.publicKey, key].map((one) => one.asymmetricKeyType?.toUpperCase());
  if (expected === found) return problem;
  return `tls: private key type does not match public key type: the key is ${found}, the certificate is for ${expected}`;
}

/**
 * Returns why a certificate and a key cannot be used together, with Go's texts. Undefined if they can.
 *
 * OpenSSL's own check is not enough. It keeps one pair for each type of key, so it accepts a key of another type than
 * the certificate, and then fails in every handshake.
 *
 * @param cert from `pemText`, as `key`.
 */
export function keyPairProblem(cert: string, key: string): string | undefined {
  if (cert.match(certificateBlock) === null) return missingBlock("certificate", cert);
  if (/-----BEGIN ENCRYPTED PRIVATE KEY-----|Proc-Type: *4,ENCRYPTED/.test(key)) {
    return "tls: the private key is encrypted, and there is no option for its passphrase; decrypt it with 'openssl pkey -in KEY -out NEW'";
  }
  if (!/-----END (?!OPENSSH)[A-Z ]*PRIVATE KEY-----/.test(key)) return missingBlock("key", key);
  try {
    return mismatch(parseCertificates(cert), createPrivateKey(key));
  } catch (error) {
    return `tls: failed to parse the certificate or its key: ${errorText(error)}`;
  }
}
