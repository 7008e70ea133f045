/** A member inside a Node program. It has its own thread, so that a stalled program does not cost the leadership. */
import { connect, type ConnectOptions, type Etcd, type TlsOptions } from "@quorate/client";
import { OwnedClients } from "../clients.ts";
import { Thread } from "../thread.ts";
import type { MemberEvent, MemberHost } from "./member-host.ts";
import { type LogRecord, type MemberSettings, optionsIn, memberPlanOf, type StopReason } from "./settings.ts";

export interface EmbeddedMember extends AsyncDisposable {
  readonly name: string;
  /** The client URLs. */
  readonly endpoints: readonly string[];
  /** Resolves when the member has stopped and released its directory. It never rejects. */
  readonly stopped: Promise<StopReason>;
  /** After `stopped`: what went wrong, if anything did. */
  readonly error: Error | undefined;
  /** Returns a new client. It ends with `close()`. After its first call, it uses other members if this one stops. */
  client(options?: ConnectOptions): Etcd;
  /** Closes the clients, transfers the leadership, and stops. The member stays in its cluster. */
  close(): Promise<void>;
}

/**
 * Starts a member. Resolves when it serves, or after an election timeout if it waits for other members or for `init`.
 *
 * @throws InputError for a wrong option, and Error if the ports, the directory or the cluster refuse the start.
 */
export async function startMember(settings: MemberSettings): Promise<EmbeddedMember> {
  const plan = memberPlanOf(settings);
  const { name, user, log } = settings;
  // This checks the user. A client connects only at its first call.
  await connect({ endpoints: "localhost", user }).close();
  let renewed: TlsOptions | undefined;
  const thread = new Thread<MemberHost, MemberEvent>("member", (event) => {
    if (typeof event !== "string") renewed = event;
    // A logger that throws or rejects must not end the program, and with it the member.
    else new Promise((resolve) => resolve(log?.(JSON.parse(event) as LogRecord))).catch(() => undefined);
  });
  const { endpoints, tls } = await thread.call("start", plan).catch(async (error: unknown) => {
    await thread.close();
    if (error instanceof Error) error.message += optionsIn(error.message);
    throw error;
  });
  let error: Error | undefined;
  const stopped = thread
    .call("whenStopped")
    .then(
      ({ reason, message }) => {
        error = message === undefined ? undefined : new Error(message);
        return reason;
      },
      (cause: unknown): StopReason => {
        error = cause as Error;
        return "fatal";
      },
    )
    .then((reason) => thread.close().then(() => reason));
  const ownTls = tls && { ...tls, renewed: () => renewed ?? tls };
  const clients = new OwnedClients("member");
  const close = async (): Promise<void> => {
    await clients.close();
    // The member may have stopped by itself.
    await thread.call("close").catch(() => undefined);
    await stopped;
  };
  return {
    name,
    endpoints,
    stopped,
    get error(): Error | undefined {
      return error;
    },
    client: (options) =>
      clients.open({ endpoints, tls: options?.credentials === undefined ? ownTls : undefined, user, ...options }),
    close,
    [Symbol.asyncDispose]: close,
  };
}
