/** Connects `quorate join` with the start of a server. */
import { setTimeout as sleep } from "node:timers/promises";
import { findFastest } from "@quorate/base";
import { type Endpoint, parseEndpoint } from "@quorate/client";
import type { ServerCommand } from "@quorate/config";
import { localAddressTo, storedPeerUrl } from "@quorate/server";
import { fixedSource, type Launcher } from "../launcher.ts";
import { completeJoinFlags } from "./join-flags.ts";
import { ClusterJoiner, type ClusterJoinRequest } from "./joiner.ts";

/** The first endpoint counts as gone if DNS is silent about it for this time. */
const firstEndpointMs = 1000;

/**
 * The address of this machine is that of its route to the first endpoint. If that is gone, it is the one in the data
 * directory, or else that of the route to another endpoint.
 */
async function readWithAddress(
  endpoints: readonly Endpoint[],
  read: (address: string | undefined) => ServerCommand,
): Promise<ServerCommand> {
  const [first] = endpoints;
  let address =
    first && (await Promise.race([localAddressTo(first), sleep(firstEndpointMs, undefined, { ref: false })]));
  const command = read(address);
  if (address !== undefined || command.kind !== "refused") return command;
  // Any address will do to learn the data directory from the flags.
  const draft = read("127.0.0.1");
  if (draft.kind !== "serve") return draft;
  address = (await storedPeerUrl(draft.config))?.host;
  address ??= await findFastest(endpoints.map(localAddressTo), async (route) => (await route) !== undefined);
  return read(address);
}

/** @param args the flags of the server. @throws EndpointError */
export function joinLauncher(request: ClusterJoinRequest, args: readonly string[]): Launcher {
  const endpoints = request.endpoints.map((url) => parseEndpoint(url));
  const isTls = endpoints[0]?.tls === true;
  const hasPeerUrl = args.some((arg) => /^--?initial-advertise-peer-urls/.test(arg));
  return {
    mode: "join",
    launch: async (read) => ({
      command: await readWithAddress(hasPeerUrl ? [] : endpoints, (address) =>
        read((flags) => completeJoinFlags(flags, address, isTls)),
      ),
      sourceOf: (config, logger, overrides) =>
        fixedSource("join", config, logger, {
          ...overrides,
          modeOf: () => ({ kind: "join", joiner: new ClusterJoiner(request, { config, logger }) }),
        }),
    }),
  };
}
