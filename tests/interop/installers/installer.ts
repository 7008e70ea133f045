/** Starts members as installers do, and records what an installer and its first client get to see. */
import {
  type ClusterOptions,
  ctlOk,
  freePorts,
  type Program,
  type Scope,
  ServerCluster,
  type ServerMember,
  waitFor,
} from "../../support/index.ts";
import { openNotifySocket } from "../../support/notify-socket.ts";

export const orders = ["together", "in turn on a probe", "in turn on READY=1"] as const;
export type Order = (typeof orders)[number];

/** The checks of the metrics port that need no quorum. The first one is the liveness probe of RKE2 and older kubeadm. */
const probes = [
  "/health?serializable=true",
  "/health?exclude=NOSPACE&serializable=true",
  "/livez?verbose",
  "/readyz/serializable_read",
  "/readyz/data_corruption",
];

export interface Start {
  readonly member: ServerMember;
  /** It has no quorum yet, so etcd sends no `READY=1`. An installer goes on when its process runs. */
  readonly isEarly?: boolean;
  /** Tells the running cluster about this member. It is retried until it succeeds. */
  readonly announce?: () => Promise<unknown>;
}

const get = (url: string): Promise<Response> => fetch(url, { signal: AbortSignal.timeout(2000) });

export class Installer {
  readonly program: string;
  /** Each signal and each good result so far. */
  readonly seen: string[] = [];
  readonly #scope: Scope;
  readonly #order: Order;
  readonly #metricsUrls = new Map<ServerMember, string>();
  /** As with `Restart=always`, these members are started again after an exit. */
  readonly #supervised = new Set<ServerMember>();
  #systemd: Program | undefined;

  constructor(scope: Scope, program: string, order: Order) {
    this.#scope = scope;
    this.program = program;
    this.#order = order;
  }

  /** Prepares the members of a new cluster. */
  async create(members: ClusterOptions["members"] = 3): Promise<ServerMember[]> {
    const { path, systemd } = await openNotifySocket(this.#scope);
    this.#systemd = systemd;
    const flags = ["--heartbeat-interval=50", "--election-timeout=500"];
    const env = { NOTIFY_SOCKET: path };
    const cluster = await ServerCluster.create(this.#scope, { program: this.program, members, flags, env });
    for (const member of cluster.members) {
      const url = `http://127.0.0.1:${(await freePorts(1)).join()}`;
      this.#metricsUrls.set(member, url);
      member.flags.push(`--listen-metrics-urls=${url}`);
    }
    return cluster.members;
  }

  /** Waits for `check`, and restarts the members that have exited meanwhile. @throws Error with their logs. */
  async until<T>(what: string, check: () => Promise<T> | T): Promise<T> {
    const round = (): Promise<T> | T => {
      for (const member of this.#supervised) if (member.process.exit !== undefined) member.start();
      return check();
    };
    try {
      return (await waitFor(what, round, { timeoutMs: 30_000, intervalMs: 200 })) as T;
    } catch (cause) {
      const logs = [...this.#supervised].map(({ process }) => process.tail(4));
      throw new Error([`${this.program}: ${String(cause)}`, ...logs].join("\n"), { cause });
    }
  }

  #run(member: ServerMember): void {
    member.start();
    this.#supervised.add(member);
  }

  async kill(...members: ServerMember[]): Promise<void> {
    for (const member of members) this.#supervised.delete(member);
    await Promise.all(members.map((member) => member.kill()));
  }

  /** Starts the members in the order of this installer. */
  async start(starts: readonly Start[]): Promise<void> {
    for (const { member, isEarly = false, announce } of starts) {
      if (announce !== undefined) await this.until(`the addition of ${member.name}`, announce);
      this.#run(member);
      if (this.#order === "in turn on a probe") await this.#probe(member);
      else if (this.#order === "in turn on READY=1" && !isEarly) await this.#awaitNotice(member);
    }
  }

  async #probe(member: ServerMember): Promise<void> {
    const url = this.#metricsUrls.get(member);
    for (const path of probes) {
      const text = await this.until(`${path} of ${member.name}`, async () => {
        const response = await get(`${url}${path}`);
        return response.ok && (await response.text());
      });
      this.seen.push(`${member.name} answers ${path} with ${text}`);
    }
    await this.until(`the metrics of ${member.name}`, async () =>
      /^etcd_server_has_leader [01]$/m.test(await (await get(`${url}/metrics`)).text()),
    );
  }

  async #awaitNotice(member: ServerMember): Promise<void> {
    await this.until(`READY=1 of ${member.name}`, () =>
      RegExp(`received READY=1 .*from ${member.process.pid}\n`).test(this.#systemd?.output ?? ""),
    );
    this.seen.push(`${member.name} sends READY=1`);
  }

  /** Runs etcdctl once. */
  ctl(member: ServerMember, ...words: string[]): Promise<string> {
    const limits = ["--command-timeout=2s", "--dial-timeout=1s"];
    return ctlOk([...words, ...limits], { program: "etcdctl-3.6", endpoints: [member.clientUrl] });
  }

  /** Writes one key through each member, and records the keys and members that each one then has. */
  async use(label: string, members: readonly ServerMember[]): Promise<void> {
    for (const member of members) {
      await this.until(`${member.name} to be healthy`, async () => (await get(`${member.clientUrl}/health`)).ok);
      // With the version 3.0.0 of a new cluster, Patroni hangs.
      const { etcdcluster } = (await (await get(`${member.clientUrl}/version`)).json()) as Record<string, string>;
      if (etcdcluster === "3.6.0") this.seen.push(`${label}: ${member.name} shows its version`);
      await this.until(`a write at ${member.name}`, () => this.ctl(member, "put", `${label}/${member.name}`, "v"));
    }
    for (const member of members) {
      const keys = await this.until("a read", () => this.ctl(member, "get", "", "--prefix", "--keys-only"));
      const list = await this.until("the members", () => this.ctl(member, "member", "list"));
      const voters = list.match(/, started, .*, false$/gm)?.length;
      for (const what of [`${voters} voters`, ...keys.trim().split(/\s+/)])
        this.seen.push(`${label}: ${member.name} has ${what}`);
    }
  }
}
