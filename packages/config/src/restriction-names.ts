/** Recognizes the flags that restrict who may connect, also under a wrong name or in a wrong place. */
import { distance } from "fastest-levenshtein";
import type { FlagDefinition } from "./definition.ts";
import { findSetting } from "./table.ts";

interface RestrictionName {
  /** The flags for clients and for peers. */
  readonly flags: readonly [client: string, peer?: string];
  /** The letters of its names, without those that tell the port. Long ones also count with one typo. */
  readonly stems: readonly string[];
}

const restrictionNames: readonly RestrictionName[] = [
  { flags: ["client-cert-auth", "peer-client-cert-auth"], stems: ["certauth", "certificateauth"] },
  // Until version 3.3, etcd had `ca-file`.
  { flags: ["trusted-ca-file", "peer-trusted-ca-file"], stems: ["trustedcafile", "trustedca", "cafile"] },
  { flags: ["client-crl-file", "peer-crl-file"], stems: ["crlfile", "crl"] },
  { flags: ["client-cert-allowed-cn", "peer-cert-allowed-cn"], stems: ["allowedcn", "allowedcommonname"] },
  { flags: ["client-cert-allowed-hostname", "peer-cert-allowed-hostname"], stems: ["allowedhostname"] },
  { flags: ["cipher-suites"], stems: ["ciphersuites", "tlsciphersuites"] },
  { flags: ["tls-min-version"], stems: ["tlsminversion", "mintlsversion"] },
  { flags: ["host-whitelist"], stems: ["hostwhitelist"] },
  { flags: ["cors"], stems: ["cors"] },
];

const sorted = (text: string): string => text.split("").sort().join("");

/** A typo changes one letter or their order. Two changed letters would make `cert-path` a typo of `cert-auth`. */
const fits = (typed: string, stem: string): boolean =>
  typed === stem || (stem.length >= 8 && (distance(typed, stem) === 1 || sorted(typed) === sorted(stem)));

/**
 * Returns the restriction that a setting means, if any.
 *
 * @param name a flag, a variable, or a key of the configuration file.
 * @param groups the keys of the maps around that key.
 */
export function meantRestriction(name: string, groups: readonly string[] = []): FlagDefinition | undefined {
  const letters = name.toLowerCase().replace(/[^a-z]/g, "");
  const typed = letters.replace(/^(etcd|quorate|experimental|client|peer|transportsecurity|cert(?=allow))*/, "");
  const [client, peer = client] =
    restrictionNames.find(({ stems }) => stems.some((one) => fits(typed, one)))?.flags ?? [];
  const isPeer = letters.includes("peer") || /peer/i.test(groups.findLast((one) => /peer|client/i.test(one)) ?? "");
  return findSetting((isPeer ? peer : client) ?? "");
}
