/** Runs an embedded member in this thread. */
import { once } from "node:events";
import { type AddressInfo, connect, createServer } from "node:net";
import { setTimeout as sleep } from "node:timers/promises";
import { errorText } from "@quorate/base";
import { EndpointError, InputError, parseEndpoint, type TlsOptions } from "@quorate/client";
import { diskErrorText } from "@quorate/datadir";
import type { MemberStopReason as MemberStop } from "@quorate/member";
import { ZapLogger } from "@quorate/platform";
import {
  listenAsAdvertised,
  QuorateServer,
  type ServerOverrides,
  type StartHooks,
  startPasswordThread,
} from "@quorate/server";
import type { ServerConfig } from "@quorate/config";
import { joinHooks, tlsOf } from "@quorate/daemon/join";
import { startHooks } from "@quorate/daemon/start";
import { configure, configureJoin } from "../configure.ts";
import type { MemberPlan, StopReason } from "./settings.ts";

export interface StartedMember {
  readonly endpoints: readonly string[];
  /** For a client of this member. */
  readonly tls: TlsOptions | undefined;
}

/** A line of the log, or the credentials for clients after the cluster key has changed. */
export type MemberEvent = string | TlsOptions;

export interface MemberEnd {
  readonly reason: StopReason;
  readonly message: string | undefined;
}

/**
 * The member opens this port only when it is ready. A closed connection stays on the port for a while, so that the system
 * gives it to nobody else meanwhile.
 */
async function withFreePort(url: string): Promise<string> {
  if (!url.endsWith(":0")) return url;
  const probe = createServer((socket) => socket.end());
  await once(probe.listen(0, parseEndpoint(url).host), "listening");
  const { address, port } = probe.address() as AddressInfo;
  await once(connect(port, address).resume(), "close").catch(() => undefined);
  await once(probe.close(), "close");
  return `${url.slice(0, -1)}${port}`;
}

function toJoinHooks(join: NonNullable<MemberPlan["join"]>, flags: readonly string[]): StartHooks {
  try {
    return joinHooks({ ...join, isLearner: false }, flags);
  } catch (error) {
    throw error instanceof EndpointError ? new InputError(`join: ${error.message}`) : error;
  }
}

function endOf(stop: Exclude<MemberStop, { kind: "rejoin" }>): MemberEnd {
  if (stop.kind === "fatal") return { reason: "fatal", message: diskErrorText(stop.error) ?? errorText(stop.error) };
  if (stop.kind === "conflict") return { reason: stop.isFinal ? "removed" : "fatal", message: stop.message };
  if (stop.known) return { reason: "removed", message: undefined };
  return {
    reason: "removed",
    message: "the others have not confirmed the removal, and may need this member once more; keep its data",
  };
}

/** Returns how long the start waits for a member that does not serve yet. */
function readyTimeoutMs({ member, config }: QuorateServer, plan: MemberPlan): number {
  // A new member has not applied its list of members yet.
  const isAlone = (member.stateMachine.membership.list().length || plan.firstMembers) <= 1;
  return member.isLearner || member.isPendingVoter || isAlone ? member.requestTimeoutMs : config.electionTimeoutMs;
}

export class MemberHost {
  readonly #source: string;
  readonly #emit: (event: MemberEvent) => void;
  readonly #stop: Promise<MemberEnd>;
  readonly #ended: Promise<MemberEnd>;
  readonly #ready: Promise<void>;
  #end: (end: MemberEnd) => void = () => undefined;
  #onReady: () => void = () => undefined;
  #server: QuorateServer | undefined;

  /** @param source of this thread. */
  constructor(source: string, emit: (event: MemberEvent) => void) {
    this.#source = source;
    this.#emit = emit;
    this.#stop = new Promise((resolve) => {
      this.#end = resolve;
    });
    this.#ended = this.#stop.then((end) => this.#closeServer().then(() => end));
    this.#ready = new Promise((resolve) => {
      this.#onReady = resolve;
    });
  }

  /** Resolves when the member serves. The first members of a cluster start one after the other, so none waits long. */
  async start(plan: MemberPlan): Promise<StartedMember> {
    const clients = await Promise.all(
      (plan.clients.length > 0 ? plan.clients : [`${plan.hasKey ? "https" : "http"}://127.0.0.1:0`]).map(withFreePort),
    );
    const hooks = plan.hasSeedPeers ? startHooks() : plan.join && toJoinHooks(plan.join, plan.flags);
    const flags = [`--advertise-client-urls=${clients.join()}`, ...plan.flags];
    const { config, notices } =
      hooks === undefined ? configure(flags, listenAsAdvertised) : await configureJoin(flags, hooks);
    const output = { write: plan.hasLog ? this.#emit : (): void => undefined, close: (): void => undefined };
    const logger = new ZapLogger(
      output,
      { level: plan.hasLog ? config.log.level : "fatal", format: "json" },
      "embed/etcd.go:1",
    );
    for (const { level, message, fields } of notices) logger.log(level, message, fields);
    const late = this.#open(config, logger, hooks).then(
      (server) => sleep(readyTimeoutMs(server, plan), undefined, { ref: false }),
      (error: unknown) => {
        // After the wait for a cluster, this method has returned already.
        this.#end(endOf({ kind: "fatal", error }));
        throw error;
      },
    );
    const end = await Promise.race([this.#ready, late, this.#ended]);
    if (end?.reason === "fatal") throw new Error(end.message);
    if (!plan.hasKey) return { endpoints: clients, tls: tlsOf(config, clients) };
    const { rootCredentials } = await import("@quorate/platform/cluster-key");
    return { endpoints: clients, tls: await rootCredentials(config.clusterKey, this.#emit) };
  }

  async #open(
    config: ServerConfig,
    logger: ZapLogger,
    hooks: StartHooks | undefined,
    once?: ServerOverrides["once"],
  ): Promise<QuorateServer> {
    const fail = (error: unknown): void => onStop({ kind: "fatal", error });
    const onStop = (stop: MemberStop): void => {
      if (stop.kind === "rejoin") {
        this.#closeServer()
          .then(() => this.#open(config, logger, hooks, stop.once))
          .catch(fail);
        return;
      }
      const end = endOf(stop);
      logger.log(end.reason === "fatal" ? "fatal" : "warn", "the member stops", {
        reason: end.reason,
        error: end.message,
      });
      this.#end(end);
    };
    // The program may start the missing members only after this one. With `join`, the cluster is already there.
    const onWaiting = (): void => {
      if (hooks === undefined || hooks.isQuorateStart === true) setTimeout(this.#onReady, config.electionTimeoutMs);
    };
    const overrides = { hooks, once, onWaiting, startPasswordThread: () => startPasswordThread(this.#source) };
    this.#server = await QuorateServer.start(config, logger, onStop, overrides);
    const server = this.#server;
    server.serveClients().then(this.#onReady, (error: unknown) => this.#server === server && fail(error));
    return server;
  }

  async #closeServer(): Promise<void> {
    const server = this.#server;
    this.#server = undefined;
    await server?.shutDown();
  }

  /** Resolves when the member has stopped, and has closed its files. */
  whenStopped(): Promise<MemberEnd> {
    return this.#ended;
  }

  close(): void {
    this.#end({ reason: "closed", message: undefined });
  }
}
