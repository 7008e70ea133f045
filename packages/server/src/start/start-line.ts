/** Connects the line of `quorate start` with the start of a server. */
import { createHash } from "node:crypto";
import { hostName, localAddresses } from "@quorate/platform";
import type { ServerConfig } from "../flags/index.ts";
import { localAddressTo, storedPlace } from "../join/addresses.ts";
import type { Joining } from "../joining.ts";
import type { TlsPolicies } from "../tls/policies.ts";
import { addressesOf, type Contact, parseContacts, resolveContacts } from "./contacts.ts";
import { openKeyPolicies } from "./key-policies.ts";
import { ownAddress, type Place, type ResolvedPlace } from "./own-address.ts";
import { completeStartFlags } from "./start-flags.ts";

const contactsOf = ({ peers, isInsecure }: ServerConfig): Contact[] => parseContacts(peers, !isInsecure);

const resolved = async (place: Place): Promise<ResolvedPlace> => ({
  ...place,
  addresses: await addressesOf(place.host),
});

async function findPlace(config: ServerConfig): Promise<Place | undefined> {
  const known = await storedPlace(config);
  const facts = { names: [config.name, hostName()], localAddresses: localAddresses() };
  const stored = known && (await resolved(known));
  // A member with data does not wait for the names of its contacts.
  if (stored?.addresses.some((address) => facts.localAddresses.includes(address)) === true) return stored;
  const contacts = await Promise.all(contactsOf(config).map(resolved));
  const routes = contacts.flatMap(({ addresses, port }) =>
    addresses.map((host) => localAddressTo({ host, port, unix: false })),
  );
  return ownAddress({ ...facts, contacts, stored, routes: (await Promise.all(routes)).flatMap((one) => one ?? []) });
}

/** Stands for the address while the flags are read for the first time. */
const unknownPlace: Place = { host: "unknown.invalid", port: 2380 };

export function startLine(onWaiting?: () => void): Joining {
  // The member may start several times in this process.
  let policies: Promise<TlsPolicies> | undefined;
  let hasServed = false;
  return {
    onWaiting,
    onServing: () => {
      hasServed = true;
    },
    tls: (config, logger) => (config.clusterKey === "" ? undefined : (policies ??= openKeyPolicies(config, logger))),
    readCommand: async (read) => {
      const draft = read((flags) => completeStartFlags(flags, unknownPlace));
      if (
        draft.kind !== "serve" ||
        !draft.config.initialAdvertisePeerUrls.some(({ host }) => host === unknownPlace.host)
      )
        return draft;
      const place = await findPlace(draft.config);
      return read((flags) => completeStartFlags(flags, place));
    },
    peers: (config) => ({
      // A member that is removed while it runs is about to be stopped, and must not undo its removal.
      rejoinsRemoved: config.rejoinsRemoved && !hasServed,
      contacts: () => resolveContacts(contactsOf(config)),
      sha256: () => createHash("sha256"),
    }),
  };
}
