/** The steps of a start that can fail because of a setting. Here they change nothing, and work next to the running member. */
import { deadlinesFor, errorText, type Logger, newScheduler, silentLogger } from "@quorate/base";
import { isSelfSigned, type MemberUrl, type ServerConfig, type TlsConfig } from "@quorate/config";
import {
  checkDirectory,
  checkOwner,
  checkPairing,
  loggedMemberId,
  missingVolume,
  pathsOf,
  readDatabaseSize,
  storedMember,
  toBootError,
} from "@quorate/datadir";
import {
  checkAttributes,
  checkDescription,
  checkNameIsFree,
  hasMemberFiles,
  lockedOutText,
  probeCluster,
} from "@quorate/machine";
import type { StartMode } from "@quorate/member";
import { NodeClock, NodeDisk, warnOfLowMemory } from "@quorate/platform";
import { isSameFolder, otherProcesses, ownerOf, tcpListeners } from "@quorate/platform/other-processes";
import {
  checkAddresses,
  checkRequiredAuth,
  createPeerQueries,
  isLocalSocket,
  localAddress,
  memberOptions,
  openTlsPolicies,
  openTokens,
  type TlsPolicies,
} from "@quorate/server";
import { seedUrlsOf } from "../seed-urls.ts";
import { openKeyPolicies } from "../start/key-policies.ts";
import { peersPortOf } from "../start/quorate-start.ts";
import { awaitedMountOf } from "../volumes.ts";
import type { CheckFinding } from "./finding.ts";
import { judgeCertificate, ownCertificateUses } from "./own-certificates.ts";
import { checkLogs, checkPermissions, deniedPaths, fullDisks } from "./paths.ts";
import { findRunningMember, type RunningMember } from "./running-member.ts";
import type { ServiceFacts } from "./service.ts";
import { judgeQuota } from "./space.ts";

export interface CheckedStart {
  readonly config: ServerConfig;
  /** Why `quorate start` could only wait for its address or for a volume. */
  readonly obstacle: string | undefined;
  readonly authVariable: string | undefined;
  readonly service: ServiceFacts;
}

const firstFreePort = 1024;
const disk = new NodeDisk();
const clock = new NodeClock();

async function exceededQuota({ config, service }: CheckedStart): Promise<CheckFinding[]> {
  const { databasePath } = pathsOf(config);
  if (service.prepares(databasePath) || disk.info(databasePath) === undefined) return [];
  const size = await readDatabaseSize(databasePath, config.quotaBackendBytes, { disk, clock, logger: silentLogger });
  return size === undefined ? [] : judgeQuota(config.quotaBackendBytes, size);
}

/** Returns the peer URLs of the other members that the directory names. */
async function checkData({ config, authVariable, service }: CheckedStart, logger: Logger): Promise<readonly string[]> {
  if (service.prepares(config.dataDir) && ownerOf(config.dataDir) !== undefined) {
    logger.log("warn", "the data directory was not checked, because the unit changes its owner at the next start");
    return [];
  }
  const options = memberOptions(config, disk);
  checkAttributes(options);
  checkPermissions(options, service);
  const unmounted = missingVolume(options, disk);
  if (unmounted !== undefined) throw new Error(unmounted);
  if (!checkDirectory(options, disk)) {
    checkRequiredAuth(authVariable, false);
    const hasList = config.peers === "" && config.discovery.srv === "" && config.discovery.endpoints.length === 0;
    if (hasList && !config.rejoin && config.initialClusterState === "new")
      await checkDescription(options, createPeerQueries(newScheduler(clock), silentLogger, {}));
    logger.log("warn", "the data directory is empty, so this machine starts as a new member");
    return [];
  }
  await checkPairing(options, { disk, clock, logger: silentLogger });
  const [id, stored] = [await loggedMemberId(options, disk), await storedMember(options, { disk, clock })];
  if (id === undefined || stored === undefined) return [];
  const hasOthers = config.peers !== "" || options.initialCluster.size !== 1 || stored.otherUrls.length > 0;
  checkOwner(options, { ...stored, id }, hasOthers);
  if (!config.forceNewCluster) checkNameIsFree(config.name, stored.name, stored.otherNames);
  return stored.otherUrls;
}

/** Listens at each address for a moment. At the address of the running member, it takes any free port. */
async function checkPorts({ config, service }: CheckedStart, running: RunningMember, logger: Logger): Promise<void> {
  const standIn = (url: MemberUrl): MemberUrl | undefined => {
    // A test would create the socket file.
    if (isLocalSocket(url)) return undefined;
    const holder = running.holderOf(url);
    if (holder === "unknown")
      logger.log("warn", "cannot see whether the member or another process has this port", { url: url.text });
    return holder !== "other" || (service.mayUseLowPorts && url.port < firstFreePort) ? { ...url, port: 0 } : url;
  };
  await checkAddresses(config, standIn);
}

/** Self-signed certificates are left out, because the start would create their files. */
function openTls(config: ServerConfig, logger: Logger): Promise<TlsPolicies> {
  if (config.clusterKey !== "") return openKeyPolicies(config, logger);
  const onlyFiles = (tls: TlsConfig): TlsConfig => ({ ...tls, autoTls: false });
  return openTlsPolicies(
    { ...config, peerTls: onlyFiles(config.peerTls), clientTls: onlyFiles(config.clientTls) },
    logger,
  );
}

/** Asks the other machines whether they accept this one. @throws Error if their TLS settings keep it out. */
async function checkPeers(
  config: ServerConfig,
  tls: TlsPolicies,
  storedUrls: readonly string[],
): Promise<CheckFinding[]> {
  if (isSelfSigned(config.peerTls)) return [];
  const dial = { tls: tls.peer, localAddress: localAddress(config) };
  const ports = { clock, peerRpc: createPeerQueries(newScheduler(clock), silentLogger, dial) };
  const mode: StartMode =
    config.peers === "" ? { kind: "flags" } : { kind: "start", peers: peersPortOf(config, ports) };
  const finding = await probeCluster(ports, deadlinesFor({ electionMs: config.electionTimeoutMs }), {
    seedPeers: await seedUrlsOf(config, storedUrls.length > 0, mode),
    storedUrls,
    ownUrls: config.initialAdvertisePeerUrls.map(({ text }) => text),
  });
  if (finding.kind === "locked-out") throw new Error(lockedOutText(finding.refusals));
  const isJoining = finding.kind === "quorum" && mode.kind === "start" && !hasMemberFiles(disk, config.dataDir);
  const namesake = isJoining ? finding.running.find(({ name }) => name === config.name) : undefined;
  if (namesake === undefined) return [];
  const text = `a member named ${config.name} runs at ${namesake.url}; choose another --name, or stop that member to replace it`;
  return [{ level: "error", title: "the cluster would refuse this machine", text }];
}

/** Logs an error for each step that fails, and goes on with the others. */
export async function rehearseStart(start: CheckedStart, logger: Logger): Promise<void> {
  const { config, service } = start;
  const report = (title: string, error: string | undefined): void => {
    if (error !== undefined) logger.log("error", title, { error });
  };
  async function attempt<T>(title: string, step: () => T | Promise<T>): Promise<T | undefined> {
    try {
      return await step();
    } catch (error) {
      report(title, errorText(toBootError({ dataDir: config.dataDir }, error)));
      return undefined;
    }
  }
  const show = (findings: readonly CheckFinding[] = []): void => {
    for (const { level, title, text } of findings) logger.log(level, title, { error: text });
  };
  const running = findRunningMember(config, {
    listeners: tcpListeners(),
    processes: otherProcesses(),
    unitPid: service.pid,
    ownerUid: hasMemberFiles(disk, config.dataDir) ? ownerOf(`${config.dataDir}/member`) : undefined,
    isSameFolder,
  });
  report("the member would start without its data", running.problem);
  report("the machine would only wait", awaitedMountOf(config) ?? start.obstacle);
  const storedUrls =
    running.problem === undefined ? await attempt("cannot use the data directory", () => checkData(start, logger)) : [];
  if (running.problem === undefined && storedUrls !== undefined)
    show(await attempt("cannot read the database", () => exceededQuota(start)));
  await attempt("cannot write the log", () => checkLogs(config, service));
  show(deniedPaths(config, service));
  show(await attempt("cannot read the free space", () => fullDisks(config)));
  warnOfLowMemory(logger, service.memoryBytes);
  await attempt("cannot listen", () => checkPorts(start, running, logger));
  report(
    "nobody could log in at this member",
    await openTokens(config, clock).then((one) => (one instanceof Error ? one.message : undefined)),
  );
  const tls = await attempt("cannot use the TLS settings", () => openTls(config, logger));
  if (tls === undefined) return;
  for (const use of await ownCertificateUses(config, tls)) show(judgeCertificate(use, clock.wallMs()));
  if (storedUrls !== undefined)
    show(await attempt("this machine cannot call the others", () => checkPeers(config, tls, storedUrls)));
}
