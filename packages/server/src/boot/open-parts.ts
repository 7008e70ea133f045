/** The steps of a start before the member runs: addresses, TLS, discovery, the data directory and its checks. */
import { newScheduler, silentLogger } from "@quorate/base";
import { checkNoDuplicateMember, ClusterKeyCheck, type StartCause } from "@quorate/machine";
import type { PeerRpcPort, MemberOptions, MemberPorts } from "@quorate/member";
import { Storage } from "@quorate/datadir";
import type { DialSettings } from "@quorate/peer";
import { CpuShortage, NodeClock, NodeDisk, NodeRandom, type ZapLogger } from "@quorate/platform";
import type { ServerConfig } from "@quorate/config";
import { checkRequiredAuth } from "../auth/required-auth.ts";
import { checkTokens, type OpenedTokens, openTokens } from "../auth/token-opening.ts";
import { openWaitingPorts } from "../listeners/waiting-ports.ts";
import { usedCpuMs } from "../metrics/process.ts";
import { ServerMetrics } from "../metrics/server-metrics.ts";
import { slowCallLog, slowRequestLog } from "../metrics/slow-requests.ts";
import { checkAddresses } from "../network/listen-addresses.ts";
import { localAddress, logLocalAddress } from "../network/local-address.ts";
import { createPeerQueries } from "../network/peer-queries.ts";
import { SlownessMeter } from "../status/slowness-meter.ts";
import { openTlsPolicies, type TlsPolicies } from "../tls/policies.ts";
import { PortAccess } from "../tls/port-access.ts";
import { checkInitialData, defragmentAtStart } from "../background-jobs/background-jobs.ts";
import { warnOfMode, warnOfNoFlock } from "./directory-warnings.ts";
import { hasWalFiles, memberOptions } from "./member-options.ts";
import type { ServerOverrides } from "./overrides.ts";

/** What a server has before its data directory is opened. */
export interface PreparedServer {
  readonly config: ServerConfig;
  readonly logger: ZapLogger;
  readonly overrides: ServerOverrides;
  readonly ports: MemberPorts;
  readonly tls: TlsPolicies;
  readonly access: PortAccess;
  readonly dial: DialSettings;
  readonly metrics: ServerMetrics;
  readonly slowness: SlownessMeter;
  readonly jwt: OpenedTokens;
}

/** What a server needs before it can be created. */
export interface ServerParts extends PreparedServer {
  readonly options: MemberOptions;
  readonly storage: Storage;
  readonly clusterKeyCheck: ClusterKeyCheck;
  /** The checks that must wait until the log is applied, but come before the first client. @throws BootError */
  readonly lateCheck: (() => void) | undefined;
}

/** @throws BootError or the listener's error, one line for the operator. */
export async function prepareServer(
  config: ServerConfig,
  logger: ZapLogger,
  overrides: ServerOverrides,
): Promise<PreparedServer> {
  const { portFor, clock = new NodeClock() } = overrides;
  await checkAddresses(config);
  const tls = await (overrides.openTls?.() ?? openTlsPolicies(config, logger));
  const dial: DialSettings = { tls: tls.peer, localAddress: localAddress(config), portFor };
  logLocalAddress(config, logger);
  const slowMs = config.warningApplyDurationMs;
  const jwt = await openTokens(config, clock);
  const metrics = new ServerMetrics(slowMs, slowRequestLog(logger, clock, slowMs));
  metrics.calls.hasHistograms = config.hasExtensiveMetrics;
  metrics.calls.onSlow = slowCallLog(logger, clock, config.warningUnaryRequestDurationMs);
  const random = new NodeRandom();
  const disk = overrides.disk ?? new NodeDisk(() => warnOfNoFlock(logger));
  const heartbeatMs = config.heartbeatIntervalMs;
  const cpu = new CpuShortage();
  clock.onTurn = (ms) => {
    metrics.loop.onTurn(ms);
    cpu.update(clock.nowMs());
    clock.longTurnMs = cpu.wantsLongTurns ? heartbeatMs : undefined;
  };
  const slowness = new SlownessMeter({ clock, random, disk, logger, cpu, heartbeatMs, cpuMs: usedCpuMs });
  clock.onTimer = (lateMs) => {
    metrics.loop.onTimer(lateMs);
    slowness.onTimer(lateMs);
  };
  const scheduler = newScheduler(clock);
  const peerRpc: PeerRpcPort = createPeerQueries(scheduler, logger, dial);
  const ports: MemberPorts = {
    clock,
    scheduler,
    random,
    disk,
    logger: logger.for("etcdserver/server.go:1", "raft"),
    peerRpc,
    observer: slowness.observing(metrics.store.observer),
    mode: overrides.modeOf?.({ clock, peerRpc }) ?? { kind: "flags" },
    onMissingMembers: (missing) => overrides.onMissingMembers?.(missing),
    listen: async (host) => {
      const listening = await openWaitingPorts({ config, logger, scheduler, tls }, host);
      overrides.onWaiting?.();
      return listening;
    },
  };
  return { config, logger, overrides, ports, tls, access: new PortAccess(config, tls), dial, metrics, slowness, jwt };
}

/**
 * Returns the options of the member. A new member may first have to discover its cluster.
 *
 * @param isFirst this process has not started a member yet.
 */
export async function findOptions(
  { config, logger, overrides, ports, tls, access }: PreparedServer,
  isFirst: boolean,
): Promise<{ readonly options: MemberOptions; readonly isNew: boolean }> {
  warnOfMode(config.dataDir, ports.disk, logger);
  const isNew = !hasWalFiles(config, ports.disk);
  if (isNew && isFirst) checkRequiredAuth(overrides.authVariable, false);
  const discovers =
    isNew && ports.mode.kind === "flags" && (config.discovery.srv !== "" || config.discovery.endpoints.length > 0);
  // Only the registry waits for the other members. DNS answers at once.
  if (discovers && config.discovery.srv === "") overrides.onDiscovering?.();
  const complete = discovers
    ? await (await import("../discovery/discover.ts")).discover(config, ports.peerRpc, logger)
    : config;
  return { options: { ...memberOptions(complete, ports.disk), ...access.terms, clusterKey: tls.ring }, isNew };
}

interface OpenedMember {
  readonly options: MemberOptions;
  readonly storage: Storage;
  readonly cause: StartCause;
  /** The directory had no log before this start. */
  readonly isNew: boolean;
}

/** Runs the checks between the opening of the files and the start of the member. Closes `storage` if one fails. */
export async function checkOpenedMember(
  parts: PreparedServer,
  { options, storage, cause, isNew }: OpenedMember,
): Promise<ServerParts> {
  const { config, logger, overrides, ports, dial, jwt } = parts;
  const quiet: MemberPorts = { ...ports, peerRpc: createPeerQueries(ports.scheduler, silentLogger, dial) };
  const clusterKeyCheck = new ClusterKeyCheck(options, quiet, storage);
  // This process has just run the member. No check may undo its recovery, and the lost members would only delay it.
  const isRecovering = cause.kind === "recovery";
  const checkVariable = (): void =>
    checkRequiredAuth(isRecovering ? undefined : overrides.authVariable, storage.stateMachine.auth.isEnabled);
  const checkAuth = (): void => {
    checkVariable();
    checkTokens(jwt, storage.stateMachine.auth, logger);
  };
  const { mayToggleAuth, members } = storage.logged;
  // A member that has just been admitted learns from its cluster whether authentication is on.
  const lateCheck = mayToggleAuth ? checkAuth : members.length === 0 ? checkVariable : undefined;
  try {
    if (lateCheck === undefined) checkVariable();
    if (!mayToggleAuth) checkTokens(jwt, storage.stateMachine.auth, logger);
    if (!isRecovering) {
      await clusterKeyCheck.poll();
      await checkNoDuplicateMember(options, quiet, storage);
    }
    await defragmentAtStart(storage, logger, config.bootstrapDefragThresholdMegabytes);
    if (config.featureGates.InitialCorruptCheck && !isNew) await checkInitialData(storage, logger, dial);
  } catch (error) {
    await storage.close();
    throw error;
  }
  return { ...parts, options, storage, clusterKeyCheck, lateCheck };
}
