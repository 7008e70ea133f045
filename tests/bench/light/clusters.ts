/** Starts the clusters of the workloads, with or without TLS. */
import { Certificates } from "@quorate/platform/testing";
import { freePorts, type Scope, ServerCluster } from "../../support/index.ts";
import { newDataDir, quotaFlag } from "../bench-data.ts";

/** One measurement of one server program. */
export interface Trial {
  readonly scope: Scope;
  readonly server: string;
  readonly flags: readonly string[];
  readonly nodeOptions: readonly string[];
  /** Has the CA `ca` and the certificate `member`, which also serves clients. */
  readonly certificates: Certificates;
  /** A factor for the number of requests and for waits. */
  readonly scale: number;
}

/** Creates the certificates of a `Trial`. They are removed when this process exits. */
export function newCertificates(): Certificates {
  const certificates = new Certificates();
  process.once("exit", () => certificates.remove());
  certificates.createCa("ca");
  certificates.certificate("member");
  return certificates;
}

export interface Started {
  readonly cluster: ServerCluster;
  readonly pids: readonly number[];
  /** The client URLs that require a certificate. */
  readonly secureUrls: readonly string[];
}

interface Layout {
  readonly members?: number;
  readonly tls?: readonly ("peers" | "clients")[];
  readonly ownSession?: boolean;
}

/** With `clients`, each member gets a second client port. The first one stays without TLS, for the checks. */
export async function startCluster(
  { scope, server, flags, nodeOptions, certificates }: Trial,
  { members = 3, tls = [], ownSession = false }: Layout = {},
): Promise<Started> {
  const tlsFlags = (prefix: string): string[] => [
    `--${prefix}cert-file=${certificates.path("member.pem")}`,
    `--${prefix}key-file=${certificates.path("member.key")}`,
    `--${prefix}trusted-ca-file=${certificates.path("ca.pem")}`,
    `--${prefix}client-cert-auth`,
  ];
  const cluster = await ServerCluster.create(scope, {
    program: server,
    members,
    dir: newDataDir(scope),
    flags: [
      "--log-level=error",
      quotaFlag,
      ...tls.flatMap((side) => tlsFlags(side === "peers" ? "peer-" : "")),
      ...flags,
    ],
    nodeOptions,
  });
  const ports = tls.includes("clients") ? await freePorts(members) : [];
  const secureUrls = ports.map((port) => `https://127.0.0.1:${port}`);
  for (const [at, member] of cluster.members.entries()) {
    member.ownSession = ownSession;
    member.flags = member.flags.map((flag) => {
      if (tls.includes("peers") && /^--(initial-cluster|.*peer-urls)=/.test(flag))
        return flag.replaceAll("http:", "https:");
      return tls.includes("clients") && flag.startsWith("--listen-client-urls=") ? `${flag},${secureUrls[at]}` : flag;
    });
  }
  cluster.startAll();
  await cluster.ready();
  return { cluster, pids: cluster.members.map((member) => member.process.pid), secureUrls };
}
