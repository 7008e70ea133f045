/** `quorate init --without`: hosts, `host:port` or peer URLs. */
import { isIP } from "node:net";
import type { ToolPorts } from "@quorate/machine";
import { outerAddressesOf } from "./seed-peers.ts";

function partsOf(text: string): { readonly host: string; readonly port: string | undefined } {
  if (isIP(text) === 6) return { host: text.toLowerCase(), port: undefined };
  const [, host = "", port] = /^(?:https?:\/\/)?\[?(.*?)\]?(?::(\d+))?\/?$/s.exec(text.toLowerCase()) ?? [];
  return { host, port };
}

/** A host without a port stands for all its ports. A name with one address also stands for that address. */
export function evictedHosts(texts: readonly string[]): Promise<NonNullable<ToolPorts["without"]>> {
  const hosts = texts.map(async (text) => {
    const { host, port } = partsOf(text);
    const addresses = await outerAddressesOf(host);
    const names = [host, ...(addresses.length === 1 ? addresses : [])];
    const has = (url: string): boolean =>
      names.includes(partsOf(url).host) && [undefined, partsOf(url).port].includes(port);
    return { text, has };
  });
  return Promise.all(hosts);
}
