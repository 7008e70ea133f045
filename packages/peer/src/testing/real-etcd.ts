import { type ChildProcess, execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { etcdVersions, freePort, realBinary } from "../../../../tests/support/index.ts";

/** An installed version of etcd: the server and its command line client. */
export interface RealEtcd {
  readonly version: string;
  readonly server: string;
  readonly ctl: string;
}

/** Returns the installed versions of etcd for this scale. In CI, a missing one is an error. */
export function installedEtcds(): RealEtcd[] {
  return etcdVersions.flatMap((name) => {
    const version = name.replace("etcd-", "");
    const server = realBinary(`etcd-${version}`);
    const ctl = realBinary(`etcdctl-${version}`);
    return server === undefined || ctl === undefined ? [] : { version, server, ctl };
  });
}

/** A running member of real etcd. */
export class EtcdProcess {
  readonly peerUrl: string;
  readonly clientUrl: string;
  readonly #etcd: RealEtcd;
  readonly #folder: string;
  readonly #child: ChildProcess;
  #output = "";

  private constructor(etcd: RealEtcd, name: string, peerUrl: string, clientPort: number, flags: readonly string[]) {
    this.#etcd = etcd;
    this.peerUrl = peerUrl;
    this.clientUrl = `http://127.0.0.1:${clientPort}`;
    this.#folder = mkdtempSync(join(tmpdir(), "quorate-peer-etcd-"));
    const own = [
      `--name=${name}`,
      `--data-dir=${join(this.#folder, "data")}`,
      `--listen-client-urls=${this.clientUrl}`,
      `--advertise-client-urls=${this.clientUrl}`,
      `--listen-peer-urls=${this.peerUrl}`,
      `--initial-advertise-peer-urls=${this.peerUrl}`,
      "--logger=zap",
    ];
    this.#child = spawn(etcd.server, [...own, ...flags], { stdio: ["ignore", "pipe", "pipe"] });
    for (const stream of [this.#child.stdout, this.#child.stderr]) {
      stream?.on("data", (chunk: Buffer) => {
        this.#output = (this.#output + chunk.toString()).slice(-200_000);
      });
    }
  }

  /** Starts the first member `n1` of a new cluster, and waits until it accepts writes. */
  static async start(etcd: RealEtcd, flags: readonly string[] = []): Promise<EtcdProcess> {
    const secure = flags.some((flag) => flag.startsWith("--peer-cert-file") || flag === "--peer-auto-tls");
    const peerUrl = `${secure ? "https" : "http"}://127.0.0.1:${await freePort()}`;
    const all = [`--initial-cluster=n1=${peerUrl}`, ...flags];
    const started = new EtcdProcess(etcd, "n1", peerUrl, await freePort(), all);
    for (let attempt = 0; ; attempt++) {
      try {
        started.ctl("put", "started", "yes");
        return started;
      } catch (cause) {
        if (attempt < 20 && started.running()) continue;
        await started.stop();
        throw new Error(`etcd ${etcd.version} does not start: ${started.output().slice(-2_000)}`, { cause });
      }
    }
  }

  /** Starts a member of an existing cluster. Does not wait for it. */
  static async join(etcd: RealEtcd, name: string, peerUrl: string, initialCluster: string): Promise<EtcdProcess> {
    const flags = [`--initial-cluster=${initialCluster}`, "--initial-cluster-state=existing"];
    return new EtcdProcess(etcd, name, peerUrl, await freePort(), flags);
  }

  running(): boolean {
    return this.#child.exitCode === null && this.#child.signalCode === null;
  }

  /** Returns the last part of its output. */
  output(): string {
    return this.#output;
  }

  /** Runs etcdctl with this member. */
  ctl(...args: string[]): string {
    const env = { ...process.env, ETCDCTL_API: "3" };
    const all = [`--endpoints=${this.clientUrl}`, "--dial-timeout=1s", "--command-timeout=3s", ...args];
    return execFileSync(this.#etcd.ctl, all, {
      env,
      encoding: "utf8",
      timeout: 10_000,
      stdio: ["ignore", "pipe", "pipe"],
    });
  }

  async stop(): Promise<void> {
    if (this.running()) {
      const exited = once(this.#child, "exit");
      this.#child.kill("SIGKILL");
      await exited;
    }
    rmSync(this.#folder, { recursive: true, force: true, maxRetries: 5 });
  }
}
