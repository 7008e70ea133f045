/** Forwards TCP connections to the members of a cluster. It does not read the bytes, so TLS works through it. */
import { type Clock, errorText, type Logger, type Random, TaskGroup, timerMsMax } from "@quorate/base";
import { Port } from "@quorate/platform";
import type { Socket } from "node:net";
import type { Address, GivenEndpoint } from "../addresses/address.ts";
import { dial, type StartConnection } from "./dial.ts";
import { type GatewayEndpoint, Endpoints, type MemberAddresses } from "./endpoints.ts";
import { forwardBytes } from "./forward.ts";

export interface GatewayOptions {
  /** At least one. */
  readonly endpoints: readonly GivenEndpoint[];
  /** Inactive endpoints are dialled at this interval. */
  readonly retryDelayMs: number;
  /** The same as a Go duration, for log lines. */
  readonly retryDelayText: string;
  readonly logger: Logger;
  readonly clock: Clock;
  readonly random: Random;
  /** Default: `connect` of Node. */
  readonly connect?: StartConnection;
  /** Called when an endpoint has refused or ended a connection. Its member may have been replaced. */
  readonly onLoss: () => void;
}

export class TcpGateway {
  readonly #options: GatewayOptions;
  readonly #endpoints: Endpoints;
  readonly #port: Port = new Port({ plain: (socket) => this.#serve(socket) });
  readonly #sockets: Set<Socket> = new Set();
  readonly #tasks: TaskGroup;

  constructor(options: GatewayOptions) {
    this.#options = options;
    this.#endpoints = new Endpoints(options.endpoints, options.random);
    this.#tasks = new TaskGroup(options.clock);
  }

  /** Starts to listen. Returns the port number. @throws the system's error if the address is not available. */
  async open(address: Address): Promise<number> {
    const port = await this.#port.open({ host: address.host, port: address.port });
    this.#options.logger.log("info", "ready to proxy client requests", { endpoints: this.#addresses() });
    this.#tasks.repeat(Math.min(this.#options.retryDelayMs, timerMsMax), () => this.#retryInactive());
    return port;
  }

  #addresses(): string[] {
    return this.#endpoints.members.map(({ text }) => text);
  }

  /** Uses the current members of the cluster for new connections. */
  follow(members: readonly MemberAddresses[]): void {
    const before = this.#addresses().join();
    this.#endpoints.follow(members);
    const endpoints = this.#addresses();
    if (endpoints.join() !== before)
      this.#options.logger.log("info", "using the members of the cluster", { endpoints });
  }

  #serve(client: Socket): void {
    this.#keep(client);
    client.on("error", () => undefined); // The client may close the connection before it is forwarded.
    const drop = (): void => void client.destroy();
    this.#reachAny(client).then((server) => (server === undefined ? drop() : this.#forward(client, server)), drop);
  }

  #forward(client: Socket, server: Socket): void {
    const onEnd = (): void => {
      if (!client.readableEnded) this.#options.onLoss();
    };
    server.once("end", onEnd).once("error", onEnd);
    forwardBytes(client, server);
  }

  #keep(socket: Socket): void {
    this.#sockets.add(socket);
    socket.once("close", () => this.#sockets.delete(socket));
  }

  /** Tries each endpoint once. Returns undefined if all fail, or if the client gives up before. */
  async #reachAny(client: Socket): Promise<Socket | undefined> {
    const tried = new Set<GatewayEndpoint>();
    while (!client.destroyed) {
      const endpoint = this.#endpoints.choose(tried);
      if (endpoint === undefined) return undefined;
      tried.add(endpoint);
      const server = await this.#reach(endpoint);
      if (server === undefined) continue;
      if (!client.destroyed) return server;
      server.destroy();
    }
    return undefined;
  }

  async #reach(endpoint: GatewayEndpoint): Promise<Socket | undefined> {
    try {
      const socket = await this.#dial(endpoint);
      this.#activate(endpoint);
      return socket;
    } catch (error) {
      this.#deactivate(endpoint, error);
      return undefined;
    }
  }

  async #dial({ given }: GatewayEndpoint): Promise<Socket> {
    const socket = await dial(given, this.#options.clock, this.#options.connect);
    this.#keep(socket);
    return socket;
  }

  #activate(endpoint: GatewayEndpoint): void {
    if (endpoint.isActive) return;
    endpoint.isActive = true;
    this.#options.logger.log("info", "activated", { address: endpoint.text });
  }

  #deactivate(endpoint: GatewayEndpoint, error: unknown): void {
    if (!endpoint.isActive) return;
    endpoint.isActive = false;
    this.#warn("deactivated endpoint", endpoint, error);
    this.#options.onLoss();
  }

  #warn(message: string, endpoint: GatewayEndpoint, error: unknown): void {
    const { logger, retryDelayText: interval } = this.#options;
    logger.log("warn", message, { address: endpoint.text, interval, error: errorText(error) });
  }

  async #retryInactive(): Promise<void> {
    const inactive = this.#endpoints.members.filter((endpoint) => !endpoint.isActive);
    await Promise.all(inactive.map((endpoint) => this.#retry(endpoint)));
  }

  async #retry(endpoint: GatewayEndpoint): Promise<void> {
    try {
      (await this.#dial(endpoint)).destroy();
      this.#activate(endpoint);
    } catch (error) {
      this.#warn("an endpoint is still unreachable; retrying after --retry-delay", endpoint, error);
    }
  }

  /** Stops listening, and closes all connections. Idempotent. */
  close(): void {
    this.#tasks.stop();
    this.#port.close();
    for (const socket of this.#sockets) socket.destroy();
  }
}
