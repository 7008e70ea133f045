/** Recognises a word that names an endpoint of the command, as in the probe `endpoint health 127.0.0.1:2379`. */
import { cleanSetting, settingItems } from "@quorate/base";
import { type Endpoint, validEndpoints } from "@quorate/client";
import type { CommandShape } from "../tool-shape.ts";
import type { Context, ContextWith } from "./context.ts";
import { type clusterOption, selectedEndpoints } from "./endpoint.ts";

/** The scheme does not count, because the flags for TLS decide it for an endpoint without one. */
const addressOf = ({ host, port }: Endpoint): string =>
  `${/^(localhost|::1?|0\.0\.0\.0)$/i.test(host) ? "127.0.0.1" : host.toLowerCase()}:${port}`;

/** Tells whether each item of `word` is among `used`. */
function namesEndpoints(word: string, used: readonly string[]): boolean {
  const items = settingItems(cleanSetting(word));
  const addresses = validEndpoints(used).map(addressOf);
  return validEndpoints(items).filter((one) => addresses.includes(addressOf(one))).length === items.length;
}

export async function usesEndpointAnyway(c: Context, { path }: CommandShape, word: string): Promise<boolean> {
  // Here, an address is more likely the rest of the value.
  if (path[0] === "put") return false;
  if (namesEndpoints(word, c.endpoints)) return true;
  // The list of members needs a call, which is not worth making for a plain word.
  if (c.options.find("cluster") === undefined || !/[.:]/.test(word)) return false;
  return namesEndpoints(word, await selectedEndpoints(c as ContextWith<typeof clusterOption>));
}
