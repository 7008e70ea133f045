/** Connects the line of `quorate join` with the start of a server. */
import { setTimeout as sleep } from "node:timers/promises";
import { findFastest } from "@quorate/base";
import { type Endpoint, parseEndpoint } from "@quorate/client";
import type { Joining } from "../boot/start-mode.ts";
import type { ServerCommand } from "../flags/index.ts";
import { localAddressTo, storedPlace } from "../network/url-defaults.ts";
import { completeJoinFlags } from "./join-flags.ts";
import { ClusterJoiner, type JoinWish } from "./joiner.ts";

/** The first contact counts as gone if DNS is silent about it for this time. */
const firstContactMs = 1000;

/**
 * The address of this machine is that of its route to the first contact. If that contact is gone, it is the one in the data
 * directory, or else that of the route to another contact.
 */
async function readWithAddress(
  contacts: readonly Endpoint[],
  read: (address: string | undefined) => ServerCommand,
): Promise<ServerCommand> {
  const [first] = contacts;
  let address =
    first && (await Promise.race([localAddressTo(first), sleep(firstContactMs, undefined, { ref: false })]));
  const command = read(address);
  if (address !== undefined || command.kind !== "refused") return command;
  // Any address will do to learn the data directory from the flags.
  const draft = read("127.0.0.1");
  if (draft.kind !== "serve") return draft;
  address = (await storedPlace(draft.config))?.host;
  address ??= await findFastest(contacts.map(localAddressTo), async (route) => (await route) !== undefined);
  return read(address);
}

/** @param args the flags of the server. @throws EndpointError */
export function joiningOf(wish: JoinWish, args: readonly string[]): Joining {
  const contacts = wish.endpoints.map((url) => parseEndpoint(url));
  const isTls = contacts[0]?.tls === true;
  const hasPeerUrl = args.some((arg) => /^--?initial-advertise-peer-urls/.test(arg));
  return {
    readCommand: (read) =>
      readWithAddress(hasPeerUrl ? [] : contacts, (address) =>
        read((flags) => completeJoinFlags(flags, address, isTls)),
      ),
    joiner: (parts) => new ClusterJoiner(wish, parts),
  };
}
