import { decodeKeyValue } from "@quorate/api";
import { errorText, hexId, TaskGroup, utf8Decode, utf8Encode } from "@quorate/base";
import { prefixEnd, Session } from "@quorate/client";
import { hostName } from "@quorate/platform";
import { userAdvice } from "./cluster-check.ts";
import type { ProxyContext } from "./context.ts";

const retryMs = 1000;

/** A proxy, as it is registered in the cluster. */
export interface RegisteredProxy {
  readonly name: string;
  readonly address: string;
}

export interface RegistrationOptions {
  /** All proxies with this prefix know each other. */
  readonly prefix: string;
  readonly ttlSeconds: number;
  readonly address: string;
}

/** Parses a value. Returns undefined if another program has written it. */
function parse(value: Uint8Array): RegisteredProxy | undefined {
  try {
    const { Addr: address, Metadata } = JSON.parse(utf8Decode(value)) as { Addr?: unknown; Metadata?: unknown };
    const { name } = JSON.parse(String(Metadata)) as { name?: unknown };
    return typeof address === "string" && typeof name === "string" ? { name, address } : undefined;
  } catch {
    return undefined;
  }
}

/**
 * Registers this proxy under a key with a lease, in the format of etcd's name resolver. The key disappears some time
 * after the proxy has ended.
 */
export class ProxyRegistration {
  readonly #context: ProxyContext;
  readonly #options: RegistrationOptions;
  readonly #tasks: TaskGroup;
  #session: Session | undefined;

  constructor(context: ProxyContext, options: RegistrationOptions) {
    this.#context = context;
    this.#options = options;
    this.#tasks = new TaskGroup(context.clock);
  }

  /** Registers the proxy, and again each time that its lease is lost. */
  start(): void {
    const { logger } = this.#context;
    const again = (): void => void this.#tasks.after(retryMs, () => this.start());
    this.#register().then(
      (session) => {
        this.#session = session;
        // The lease may have ended before the key was written.
        if (session.signal.aborted) again();
        else session.signal.addEventListener("abort", again, { once: true });
      },
      (error: unknown) => {
        logger.log("warn", "failed to register the proxy", { error: errorText(error), advice: userAdvice(error) });
        again();
      },
    );
  }

  /** Removes the registration. */
  async close(): Promise<void> {
    this.#tasks.stop();
    await this.#session?.close();
  }

  async #register(): Promise<Session> {
    const { client, namespace, logger } = this.#context;
    const { prefix, ttlSeconds, address } = this.#options;
    const session = await Session.open(client, { ttlSeconds });
    const key = namespace.key(utf8Encode(`${prefix}/${address}`));
    const value = JSON.stringify({ Op: 0, Addr: address, Metadata: JSON.stringify({ name: hostName() }) });
    try {
      await client.put({ key, value: utf8Encode(value), lease: session.leaseId });
    } catch (error) {
      // The next attempt gets a new lease. This one would be renewed forever.
      await session.close().catch(() => undefined);
      throw error;
    }
    logger.log("info", "registered session with lease", {
      addr: address,
      "lease-id": hexId(session.leaseId),
      "lease-ttl": ttlSeconds,
    });
    return session;
  }

  /** Returns all proxies with the same prefix. */
  async list(): Promise<RegisteredProxy[]> {
    const { client, namespace } = this.#context;
    const key = namespace.key(utf8Encode(`${this.#options.prefix}/`));
    const { kvs } = await client.range({ key, rangeEnd: prefixEnd(key) });
    return kvs.flatMap((pair) => parse(decodeKeyValue(pair).value) ?? []);
  }
}
