/** Connects `quorate start` with the supervisor, which may choose its settings several times in one process. */
import { createHash } from "node:crypto";
import { invariant } from "@quorate/base";
import { BootError } from "@quorate/datadir";
import type { MemberPorts, PeersPort } from "@quorate/member";
import { nameAsker } from "@quorate/machine";
import type { ZapLogger } from "@quorate/platform";
import { QuorateServer, type ServerOverrides, type TlsPolicies, warnOfNoFlock } from "@quorate/server";
import type { ServerConfig } from "@quorate/config";
import type { Launcher, ReadCommand, ServerSource } from "../launcher.ts";
import { noteDirectory } from "./directory-notes.ts";
import { openKeyPolicies } from "./key-policies.ts";
import { chooseSettings, type MachineSettings } from "./machine-settings.ts";
import { type IsOneMachine, isOnThisMachine, parseSeedPeers, resolveSeedPeers } from "./seed-peers.ts";

export function peersPortOf(
  { peers, isInsecure, rejoinsRemoved, initialAdvertisePeerUrls }: ServerConfig,
  ports: Pick<MemberPorts, "clock" | "peerRpc">,
): PeersPort {
  const seedPeers = parseSeedPeers(peers, !isInsecure);
  const ask = nameAsker(ports);
  // The others believe what this machine reports about its own name, so it cannot ask itself.
  const isOneMachine: IsOneMachine = async (url, addressUrls) =>
    initialAdvertisePeerUrls.some(({ text }) => text === url)
      ? addressUrls.every(isOnThisMachine)
      : await ask(url, addressUrls);
  return {
    rejoinsRemoved,
    hosts: seedPeers.map(({ host }) => host),
    seedPeers: () => resolveSeedPeers(seedPeers, isOneMachine),
    sha256: () => createHash("sha256"),
  };
}

async function chooseAgain(read: ReadCommand, reason: string, logger: ZapLogger): Promise<MachineSettings> {
  const { command, settings } = await chooseSettings(read);
  if (settings === undefined) {
    const problems = command.kind === "refused" ? command.problems : [];
    throw new BootError([reason, ...problems.map(({ message }) => message)].join("; "));
  }
  const { name, dataDir, initialAdvertisePeerUrls } = settings.config;
  const fields = { reason, name, "data-dir": dataDir, "peer-urls": initialAdvertisePeerUrls.map(({ text }) => text) };
  logger.log("warn", "this machine starts again", fields);
  return settings;
}

function sourceOf(
  read: ReadCommand,
  first: MachineSettings,
  logger: ZapLogger,
  overrides: ServerOverrides,
): ServerSource {
  let settings = first;
  let policies: TlsPolicies | undefined;
  return {
    mode: "start",
    currentConfig: () => settings.config,
    configure: async (reason) => {
      if (reason !== undefined) settings = await chooseAgain(read, reason, logger);
      const { config, disk, unused, watcher } = settings;
      disk.onNoFlock = () => warnOfNoFlock(logger);
      if (unused.length > 0) {
        const fields = { "data-dir": config.dataDir, unused, advice: "set --data-dir to the right one" };
        logger.log("warn", "several directories hold a member of this machine", fields);
      }
      return watcher;
    },
    setUp: async () => {
      const { config, disk, commandLine } = settings;
      const openKey = async (): Promise<TlsPolicies> => (policies = await openKeyPolicies(config, logger, policies));
      const setup = await QuorateServer.setUp(config, logger, {
        ...overrides,
        disk,
        openTls: config.clusterKey === "" ? undefined : openKey,
        modeOf: (ports) => ({ kind: "start", peers: peersPortOf(config, ports) }),
      });
      return {
        ...setup,
        start: async (opened, onStop) => {
          const server = await setup.start(opened, onStop);
          // A start that fails or only waits must not hide where the data is.
          await noteDirectory(config, commandLine, logger);
          return server;
        },
      };
    },
  };
}

export const startLauncher: Launcher = {
  mode: "start",
  launch: async (read) => {
    const { command, settings } = await chooseSettings(read);
    return {
      command,
      sourceOf: (_, logger, overrides) => {
        invariant(settings !== undefined, "a server starts although its flags were refused");
        return sourceOf(read, settings, logger, overrides);
      },
    };
  },
};
