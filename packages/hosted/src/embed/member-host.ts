/** Runs an embedded member in this thread. */
import { once } from "node:events";
import { type AddressInfo, connect, createServer } from "node:net";
import { errorText } from "@quorate/base";
import { EndpointError, InputError, parseEndpoint, type TlsOptions } from "@quorate/client";
import { diskErrorText } from "@quorate/datadir";
import { type MachineExit, supervise } from "@quorate/machine";
import { toBindOptions, ZapLogger } from "@quorate/platform";
import { flagsLauncher, type Launcher } from "@quorate/daemon";
import { listenAsAdvertised, type QuorateServer, startPasswordThread } from "@quorate/server";
import { readCommand } from "@quorate/config";
import { joinLauncher, tlsOf } from "@quorate/daemon/join";
import { startLauncher } from "@quorate/daemon/start";
import { toServe } from "../configure.ts";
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
  await once(probe.listen(await toBindOptions({ host: parseEndpoint(url).host, port: 0 })), "listening");
  const { address, port } = probe.address() as AddressInfo;
  await once(connect(port, address).resume(), "close").catch(() => undefined);
  await once(probe.close(), "close");
  return `${url.slice(0, -1)}${port}`;
}

function launcherOf({ hasSeedPeers, join, flags }: MemberPlan): Launcher {
  if (hasSeedPeers) return startLauncher;
  if (join === undefined) return flagsLauncher(listenAsAdvertised);
  try {
    return joinLauncher({ ...join, isLearner: false }, flags);
  } catch (error) {
    throw error instanceof EndpointError ? new InputError(`join: ${error.message}`) : error;
  }
}

function endOf(exit: MachineExit): MemberEnd {
  if (exit.kind === "shutdown") return { reason: "closed", message: undefined };
  if (exit.kind === "conflict") return { reason: exit.isFinal ? "removed" : "fatal", message: exit.message };
  if (exit.kind !== "removed") return { reason: "fatal", message: diskErrorText(exit.error) ?? errorText(exit.error) };
  if (exit.known) return { reason: "removed", message: undefined };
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
  readonly #closed: PromiseWithResolvers<void> = Promise.withResolvers();
  #exit: Promise<MachineExit> = Promise.resolve({ kind: "shutdown" });

  /** @param source of this thread. */
  constructor(source: string, emit: (event: MemberEvent) => void) {
    this.#source = source;
    this.#emit = emit;
  }

  /** Resolves when the member serves. The first members of a cluster start one after the other, so none waits long. */
  async start(plan: MemberPlan): Promise<StartedMember> {
    const clients = await Promise.all(
      (plan.clients.length > 0 ? plan.clients : [`${plan.hasKey ? "https" : "http"}://127.0.0.1:0`]).map(withFreePort),
    );
    const launcher = launcherOf(plan);
    const flags = [`--advertise-client-urls=${clients.join()}`, ...plan.flags];
    const launch = await launcher.launch((completeFlags) => readCommand(flags, { completeFlags }));
    const { config, notices } = toServe(launch.command);
    const output = { write: plan.hasLog ? this.#emit : (): void => undefined, close: (): void => undefined };
    const logger = new ZapLogger(
      output,
      { level: plan.hasLog ? config.log.level : "fatal", format: "json" },
      "embed/etcd.go:1",
    );
    for (const { level, message, fields } of notices) logger.log(level, message, fields);
    const { promise: ready, resolve: onReady } = Promise.withResolvers<void>();
    let hasRun = false;
    this.#exit = supervise({
      ...launch.sourceOf(config, logger, {
        // The program may start the missing members only after this one. With `join`, the cluster is already there.
        onWaiting: () => {
          if (launcher.mode !== "join") setTimeout(onReady, config.electionTimeoutMs);
        },
        startPasswordThread: () => startPasswordThread(this.#source),
      }),
      logger,
      shutdown: this.#closed.promise,
      onStart: () => undefined,
      serve: (server) => {
        hasRun = true;
        setTimeout(onReady, readyTimeoutMs(server, plan)).unref();
        return server.serveClients().then(onReady);
      },
      stop: (server) => server.shutDown(),
      report: (exit) => {
        if (exit.kind === "shutdown" || !hasRun) return;
        const { reason, message } = endOf(exit);
        logger.log(reason === "fatal" ? "fatal" : "warn", "the member stops", { reason, error: message });
      },
    });
    const exit = await Promise.race([ready, this.#exit]);
    if (exit?.kind === "start-failed" && !hasRun) throw exit.error;
    const end = exit === undefined ? undefined : endOf(exit);
    if (end?.reason === "fatal") throw new Error(end.message);
    if (!plan.hasKey) return { endpoints: clients, tls: tlsOf(config, clients) };
    const { rootCredentials } = await import("@quorate/platform/cluster-key");
    return { endpoints: clients, tls: await rootCredentials(config.clusterKey, this.#emit) };
  }

  /** Resolves when the member has stopped, and has closed its files. */
  whenStopped(): Promise<MemberEnd> {
    return this.#exit.then(endOf);
  }

  close(): void {
    this.#closed.resolve();
  }
}
