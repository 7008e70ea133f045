/** Connects `quorate init` and `quorate recover` to the peer ports, with the credentials of a member. */
import { errorText, newScheduler, silentLogger } from "@quorate/base";
import { nameAsker, type ToolPorts } from "@quorate/machine";
import { NodeClock, NodeRandom, type TlsPolicy, TlsFiles, type TlsVersions } from "@quorate/platform";
import { ValueError } from "@quorate/config";
import { createPeerQueries } from "@quorate/server";
import { parseSeedPeers, resolveSeedPeers } from "./seed-peers.ts";
import { protectionProblem } from "./start-flags.ts";

/** The flags of `quorate start` that these commands need. An empty text means "not given". */
export interface PeerAccess {
  readonly peers: string;
  readonly clusterKey: string;
  readonly isInsecure: boolean;
  readonly certFile: string;
  readonly keyFile: string;
  readonly trustedCaFile: string;
  /** The members have self-signed certificates, and ask for none. */
  readonly isAutoTls: boolean;
}

const versions: TlsVersions = { minVersion: "TLSv1.2", maxVersion: undefined, ciphers: undefined };

async function policyOfKey(file: string): Promise<TlsPolicy> {
  const { keyPolicy, materialFor, readClusterKey } = await import("@quorate/platform/cluster-key");
  const material = await materialFor(readClusterKey(file), "members", { file, name: "operator", hosts: [], versions });
  return keyPolicy(() => material);
}

async function policyOf({ clusterKey, certFile, keyFile, trustedCaFile, isAutoTls }: PeerAccess): Promise<TlsPolicy> {
  if (clusterKey !== "") return await policyOfKey(clusterKey);
  if ((certFile === "") !== (keyFile === "")) throw new Error("--peer-cert-file and --peer-key-file need each other");
  const files = new TlsFiles(
    { certFile, keyFile, trustedCaFile, clientCertFile: "", clientKeyFile: "", crlFile: "" },
    {
      versions,
      verifies: !isAutoTls,
      events: { onRenewed: () => undefined, onProblem: () => undefined },
    },
  );
  return {
    material: () => files.current(),
    requireClientCertificate: false,
    allowedCommonNames: [],
    allowedHostnames: [],
    checkClientAddress: false,
    trustAnyServer: isAutoTls,
  };
}

/** @throws ValueError for a wrong flag or file. */
export async function openToolPorts(access: PeerAccess): Promise<ToolPorts> {
  const { peers, clusterKey, isInsecure, certFile, trustedCaFile, isAutoTls } = access;
  const hasPeerTls = certFile !== "" || trustedCaFile !== "" || isAutoTls;
  const problem = protectionProblem({ hasKey: clusterKey !== "", hasPeerTls, isInsecure });
  if (problem !== undefined) throw new ValueError(problem);
  const seedPeers = parseSeedPeers(peers, !isInsecure);
  const refuse = (error: unknown): never => {
    throw new ValueError(errorText(error));
  };
  const tls = isInsecure ? undefined : await policyOf(access).catch(refuse);
  const clock = new NodeClock();
  const peerRpc = createPeerQueries(newScheduler(clock), silentLogger, { tls });
  const isOneMachine = nameAsker({ clock, peerRpc });
  return {
    clock,
    random: new NodeRandom(),
    peerRpc,
    seedPeers: (timeoutMs) => resolveSeedPeers(seedPeers, isOneMachine, timeoutMs),
  };
}
