/** Tells systemd that this process has started, or is ready. */
import { appendFileSync } from "node:fs";
import { errorText, type Logger } from "@quorate/base";
import { trySendDatagram } from "./libc.ts";

const retryIntervalMs = 50;
/** By default, systemd gives up a start after this time. */
const fullQueueTimeoutMs = 90_000;

/** Sends one message. While systemd is busy, its queue can be full. Waiting in the call would stop the event loop. */
async function send(socket: string, text: string): Promise<void> {
  for (let waitedMs = 0; ; waitedMs += retryIntervalMs) {
    const outcome = trySendDatagram(socket, text);
    if (outcome === "done") return;
    if (outcome === "unavailable") throw new Error("this process cannot use node:ffi");
    if (outcome !== "EAGAIN") throw new Error(outcome);
    if (waitedMs >= fullQueueTimeoutMs) throw new Error(`its queue was full for ${waitedMs / 1000} s`);
    await new Promise((resolve) => setTimeout(resolve, retryIntervalMs));
  }
}

interface ServiceState {
  /** A unit with `Type=notify`, as etcd's, waits for this, and otherwise stops the process after 90 s. */
  readonly isReady: boolean;
  /** One line for `systemctl status`. The next state replaces it. */
  readonly status?: string;
}

/** Reports the state of this process to systemd. Does nothing if systemd does not listen. */
export class ServiceManager {
  readonly #socket: string;
  readonly #logger: Logger;
  #reported: Required<ServiceState> = { isReady: false, status: "" };
  #sent: Promise<void> = Promise.resolve();

  /** @param variables the environment. */
  constructor(variables: Readonly<Record<string, string | undefined>>, logger: Logger) {
    this.#socket = variables["NOTIFY_SOCKET"] ?? "";
    this.#logger = logger;
  }

  /** Sends what has changed, after all earlier messages. A process that was ready stays so. Never rejects. */
  notify({ isReady, status = "" }: ServiceState): Promise<void> {
    const becomesReady = isReady && !this.#reported.isReady;
    const lines = [
      ...(becomesReady ? ["READY=1"] : []),
      ...(status === this.#reported.status ? [] : [`STATUS=${status.replaceAll("\n", " ")}`]),
    ];
    this.#reported = { isReady: isReady || this.#reported.isReady, status };
    if (this.#socket !== "" && lines.length > 0)
      this.#sent = this.#sent.then(() => this.#send(lines.join("\n"), becomesReady));
    return this.#sent;
  }

  async #send(text: string, becomesReady: boolean): Promise<void> {
    try {
      await send(this.#socket, text);
      if (becomesReady) this.#logger.log("info", "successfully notified init daemon");
    } catch (cause) {
      if (!becomesReady) return;
      const error = `cannot send to ${this.#socket}: ${errorText(cause)}`;
      const advice = "if the unit has Type=notify, change it to Type=exec, or systemd stops this process";
      this.#logger.log("error", "failed to notify systemd for readiness", { error, advice });
    }
  }
}

/** Tells systemd that a process without further states is ready. Never rejects. */
export const notifyReady = (variables: Readonly<Record<string, string | undefined>>, logger: Logger): Promise<void> =>
  new ServiceManager(variables, logger).notify({ isReady: true });

/** Creates the file for which `systemctl start` waits with deploy/quorate.service. Never throws. */
export function notifyStarted(path: string, logger: Logger): void {
  try {
    appendFileSync(path, "");
  } catch (error) {
    logger.log("warn", "cannot tell systemd that the member has started", { error: errorText(error) });
  }
}
