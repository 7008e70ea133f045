/** Connects the line of `quorate start` with the start of a server. The member may start several times in one process. */
import { createHash } from "node:crypto";
import { invariant } from "@quorate/base";
import type { Joining } from "../boot/start-mode.ts";
import type { TlsPolicies } from "../tls/policies.ts";
import { openKeyPolicies } from "./key-policies.ts";
import { Choice } from "./machine-settings.ts";
import { Restarts } from "./restarts.ts";
import { parseContacts, resolveContacts } from "./seed-peers.ts";

export function startLine(onWaiting?: () => void): Joining {
  let policies: TlsPolicies | undefined;
  let restarts: Restarts | undefined;
  let hasServed = false;
  const memory = {};
  return {
    onWaiting,
    onServing: () => {
      hasServed = true;
    },
    tls: (config, logger) =>
      config.clusterKey === ""
        ? undefined
        : openKeyPolicies(config, logger, policies).then((opened) => (policies = opened)),
    readCommand: async (read) => {
      const { command, choice } = await Choice.make(read);
      if (command.kind === "serve" && choice !== undefined) restarts = new Restarts(read, choice, command.config);
      return command;
    },
    supervise: (...args) => {
      invariant(restarts !== undefined, "a server starts before its flags were read");
      return restarts.start(...args);
    },
    peers: ({ peers, isInsecure, rejoinsRemoved }) => ({
      // A member that is removed while it runs is about to be stopped, and must not undo its removal.
      rejoinsRemoved: rejoinsRemoved && !hasServed,
      memory,
      isOutdated: () => restarts?.isOutdated === true,
      hosts: parseContacts(peers, !isInsecure).map(({ host }) => host),
      seedPeers: () => resolveContacts(parseContacts(peers, !isInsecure)),
      sha256: () => createHash("sha256"),
    }),
  };
}
