/** The steps of a start before the member runs: addresses, TLS, discovery, the data directory and its checks. */
import { newScheduler, silentLogger } from "@quorate/base";
import { checkNoDuplicateMember, ClusterKeyCheck, openMember } from "@quorate/machine";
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
import type { StartAttempt, ServerJoiner } from "./start-hooks.ts";

/** What a server needs before it can be created. */
export interface ServerParts {
  readonly options: MemberOptions;
  readonly ports: MemberPorts;
  readonly storage: Storage;
  readonly clusterKeyCheck: ClusterKeyCheck;
  readonly tls: TlsPolicies;
  readonly access: PortAccess;
  readonly dial: DialSettings;
  readonly metrics: ServerMetrics;
  readonly slowness: SlownessMeter;
  readonly jwt: OpenedTokens;
  readonly overrides: ServerOverrides;
  readonly joiner: ServerJoiner | undefined;
  /** The checks that must wait until the log is applied, but come before the first client. @throws BootError */
  readonly lateCheck: (() => void) | undefined;
}

/**
 * Opens the data directory, which may mean waiting for a cluster. The caller must close `storage`.
 *
 * @throws BootError or the listener's error, one line for the operator.
 */
export async function openServerParts(
  config: ServerConfig,
  logger: ZapLogger,
  overrides: ServerOverrides,
  hold?: StartAttempt["hold"],
): Promise<ServerParts> {
  const { hooks, portFor, clock = new NodeClock() } = overrides;
  await checkAddresses(config);
  const tls = overrides.tls ?? (await (hooks?.tls?.(config, logger) ?? openTlsPolicies(config, logger)));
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
    ...(hooks?.peers && { peers: hooks.peers(config, { clock, peerRpc }) }),
    onMissingMembers: (missing) => overrides.onMissingMembers?.(missing),
    listen: async (host) => {
      const listening = await openWaitingPorts({ config, logger, scheduler, tls }, host);
      overrides.onWaiting?.();
      overrides.onStarted?.();
      return listening;
    },
  };
  await hold?.(ports);
  warnOfMode(config.dataDir, ports.disk, logger);
  const isNew = !hasWalFiles(config, ports.disk);
  if (isNew) checkRequiredAuth(overrides.authVariable, false);
  const discovers =
    isNew && hooks === undefined && (config.discovery.srv !== "" || config.discovery.endpoints.length > 0);
  if (discovers) overrides.onStarted?.();
  const complete = discovers
    ? await (await import("../discovery/discover.ts")).discover(config, ports.peerRpc, logger)
    : config;
  const access = new PortAccess(config, tls);
  const options = { ...memberOptions(complete, ports.disk), ...access.terms, clusterKey: tls.ring, ...overrides.once };
  const joiner = hooks?.joiner?.({ config, logger });
  const storage = await openMember(options, { ...ports, logger, ...(joiner && { joiner }) });
  const quiet = { ...ports, directory: createPeerQueries(scheduler, silentLogger, dial) };
  const clusterKeyCheck = new ClusterKeyCheck(options, quiet, storage);
  const checkAuth = (): void => {
    checkRequiredAuth(overrides.authVariable, storage.stateMachine.auth.isEnabled);
    checkTokens(jwt, storage.stateMachine.auth, logger);
  };
  const lateCheck = storage.logged.mayToggleAuth ? checkAuth : undefined;
  try {
    if (lateCheck === undefined) checkAuth();
    // This process has just run the member, and the lost ones would only delay it.
    if (options.isRecovering !== true) {
      await clusterKeyCheck.poll();
      await checkNoDuplicateMember(options, quiet, storage);
    }
    await defragmentAtStart(storage, logger, config.bootstrapDefragThresholdMegabytes);
    if (config.featureGates.InitialCorruptCheck && !isNew) await checkInitialData(storage, logger, dial);
  } catch (error) {
    await storage.close();
    throw error;
  }
  return {
    options,
    ports,
    storage,
    tls,
    access,
    dial,
    metrics,
    slowness,
    jwt,
    overrides,
    joiner,
    clusterKeyCheck,
    lateCheck,
  };
}
