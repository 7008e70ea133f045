/** Connects `quorate start` with the start of a server. The member may start several times in one process. */
import { createHash } from "node:crypto";
import { invariant } from "@quorate/base";
import { nameAsker } from "@quorate/machine";
import type { StartHooks, TlsPolicies } from "@quorate/server";
import { openKeyPolicies } from "./key-policies.ts";
import { MachineSettings } from "./machine-settings.ts";
import { Restarts } from "./restarts.ts";
import { type IsOneMachine, isOnThisMachine, parseSeedPeers, resolveSeedPeers } from "./seed-peers.ts";

export function startHooks(): StartHooks {
  let policies: TlsPolicies | undefined;
  let restarts: Restarts | undefined;
  let hasServed = false;
  const memory = {};
  return {
    isQuorateStart: true,
    onServing: () => {
      hasServed = true;
    },
    tls: (config, logger) =>
      config.clusterKey === ""
        ? undefined
        : openKeyPolicies(config, logger, policies).then((opened) => (policies = opened)),
    readCommand: async (read) => {
      const { command, settings } = await MachineSettings.make(read);
      if (command.kind === "serve" && settings !== undefined) restarts = new Restarts(read, settings, command.config);
      return command;
    },
    supervise: (...args) => {
      invariant(restarts !== undefined, "a server starts before its flags were read");
      return restarts.start(...args);
    },
    peers: ({ peers, isInsecure, rejoinsRemoved, initialAdvertisePeerUrls }, ports) => {
      const seedPeers = parseSeedPeers(peers, !isInsecure);
      const ask = nameAsker(ports);
      // The others believe what this machine reports about its own name, so it cannot ask itself.
      const isOneMachine: IsOneMachine = async (url, addressUrls) =>
        initialAdvertisePeerUrls.some(({ text }) => text === url)
          ? addressUrls.every(isOnThisMachine)
          : await ask(url, addressUrls);
      return {
        // A member that is removed while it runs is about to be stopped, and must not undo its removal.
        rejoinsRemoved: rejoinsRemoved && !hasServed,
        memory,
        isOutdated: () => restarts?.isOutdated === true,
        hosts: seedPeers.map(({ host }) => host),
        seedPeers: () => resolveSeedPeers(seedPeers, isOneMachine),
        sha256: () => createHash("sha256"),
      };
    },
  };
}
