import { existsSync } from "node:fs";
import { readBytes } from "../small-files.ts";

/** Files with the CAs of the operating system. Go uses the same list. */
const systemCaFiles = [
  "/etc/ssl/certs/ca-certificates.crt",
  "/etc/pki/tls/certs/ca-bundle.crt",
  "/etc/ssl/ca-bundle.pem",
  "/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem",
  "/etc/ssl/cert.pem",
];

/**
 * Returns the file with the operating system's CAs. If there is none, returns undefined, and Node uses its own
 * list.
 */
export function systemCaFile(): string | undefined {
  return [process.env["SSL_CERT_FILE"] ?? "", ...systemCaFiles].find((path) => existsSync(path));
}

/**
 * Returns the CAs of the operating system, and those in the file that `NODE_EXTRA_CA_CERTS` names, as PEM text.
 * Undefined if the operating system has none.
 */
export function readSystemCas(): string | undefined {
  const path = systemCaFile();
  if (path === undefined) return undefined;
  const more = process.env["NODE_EXTRA_CA_CERTS"] ?? "";
  return [path, more].map((file) => (existsSync(file) ? readBytes(file).toString() : "")).join("\n");
}
