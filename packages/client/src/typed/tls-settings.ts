/** Reads the options `tls` and `credentials` of `connect()`. */
import { createPrivateKey } from "node:crypto";
import { resolve } from "node:path";
import { types } from "node:util";
import { cleanSetting, errorText } from "@quorate/base";
import { parseCertificates, pemText } from "@quorate/platform/pem";
import { readBytes } from "@quorate/platform/small-files";
import type { TlsOptions } from "../transport.ts";
import { InputError } from "./errors.ts";
import { checkFunction, checkName, checkNames, demand } from "./input.ts";

/** Certificates and keys are the contents of PEM files. */
export interface TlsSettings extends Omit<TlsOptions, "ca" | "cert" | "key"> {
  readonly ca?: string | Uint8Array | undefined;
  readonly cert?: string | Uint8Array | undefined;
  readonly key?: string | Uint8Array | undefined;
}

function pemOf(name: string, given: string | Uint8Array | undefined): string | undefined {
  if (given === undefined) return undefined;
  demand(typeof given === "string" || types.isUint8Array(given), `tls.${name}`, "the content of a PEM file", given);
  const text = pemText(Buffer.from(given));
  if (/^[^\n]{0,255}\.(pem|crt|key|cer)$/.test(text.trim()))
    throw new InputError(`tls.${name} is a path; pass readFileSync(path)`);
  try {
    if (name !== "key") parseCertificates(text);
  } catch (cause) {
    throw new InputError(`tls.${name}: ${errorText(cause)}`, { cause });
  }
  return text;
}

export function tlsOptionsOf(tls: TlsSettings): TlsOptions {
  checkNames("tls", tls, ["ca", "cert", "key", "serverName", "insecureSkipVerify", "renewed"]);
  checkFunction("tls.renewed", tls.renewed);
  if ((tls.cert === undefined) !== (tls.key === undefined))
    throw new InputError("tls needs both cert and key, or neither");
  const options = { ...tls, ca: pemOf("ca", tls.ca), cert: pemOf("cert", tls.cert), key: pemOf("key", tls.key) };
  try {
    const { cert, key = "" } = options;
    if (cert === undefined || parseCertificates(cert)[0]?.checkPrivateKey(createPrivateKey(key)) === true)
      return options;
  } catch (cause) {
    throw new InputError("tls.key contains no unencrypted private key in PEM", { cause });
  }
  throw new InputError("tls.key does not belong to the first certificate in tls.cert");
}

type PemPaths = Readonly<Record<"ca" | "cert" | "key", string>>;

/**
 * Reads the files now, and again for each connection.
 *
 * @param paths an empty one is left out.
 * @param rule begins the message if the files cannot be used.
 */
export function tlsInFiles(paths: PemPaths, rule: string): TlsOptions {
  const files = [paths.ca, paths.cert, paths.key].map((path) => path && resolve(path));
  const read = (): TlsOptions => {
    try {
      const [ca, cert, key] = files.map((path) => (path === "" ? undefined : readBytes(path)));
      return tlsOptionsOf({ ca, cert, key });
    } catch (cause) {
      throw new InputError(`${rule}: ${errorText(cause)}`, { cause });
    }
  };
  let last = read();
  const renewed = (): TlsOptions => {
    try {
      last = read();
    } catch {
      // The files are being replaced, so the previous ones stay in use.
    }
    return last;
  };
  return { ...last, renewed };
}

/** @param setting the option or the variable that names the folder. */
export function credentialsIn(given: string, setting: string = "credentials"): TlsOptions {
  checkName(setting, given);
  const path = (name: string): string => resolve(cleanSetting(given), `${name}.pem`);
  const paths = { ca: path("ca"), cert: path("cert"), key: path("key") };
  return tlsInFiles(paths, `${setting} must be a folder with ca.pem, cert.pem and key.pem`);
}
