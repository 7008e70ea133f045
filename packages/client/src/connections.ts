/** The addresses that a client uses, each with its connection. */
import type { Endpoint } from "./endpoint.ts";
import type { Transport } from "./transport.ts";

/** Creates the transport of a connection. */
export type ConnectTo = (connection: EndpointConnection) => Transport;

/** One address of the cluster. */
export class EndpointConnection {
  readonly endpoint: Endpoint;
  /** True for an address from the user, false for one that the client has learnt from the member list. */
  readonly isGiven: boolean;
  readonly #connect: ConnectTo;
  /** Time of the last answer, if the client follows the members. */
  answeredAtMs: number = Number.NEGATIVE_INFINITY;
  /** True while the member does not answer a probe. */
  isSilent = false;
  /** True for a learnt address that could not be dialled. It is used again after it has answered a search. */
  isDown = false;
  #transport: Transport | undefined = undefined;

  constructor(endpoint: Endpoint, isGiven: boolean, connect: ConnectTo) {
    this.endpoint = endpoint;
    this.isGiven = isGiven;
    this.#connect = connect;
  }

  get transport(): Transport {
    this.#transport ??= this.#connect(this);
    return this.#transport;
  }

  /** Waits for the running calls, and closes the connection. */
  async close(): Promise<void> {
    await this.#transport?.close();
  }
}

/** Two texts can name one address, for example with and without "http://". */
const addressOf = ({ host, port, tls }: Endpoint): string => `${tls} ${host} ${port}`;

/** The connections of a client in the order in which it tries them. All calls use the current one until it fails. */
export class EndpointConnections {
  readonly #connect: ConnectTo;
  #all: readonly EndpointConnection[];
  #current = 0;
  /** The current connection has failed, and there was no other one. A search is looking for one. */
  #isStuck = false;

  constructor(given: readonly Endpoint[], connect: ConnectTo) {
    this.#connect = connect;
    this.#all = given.map((endpoint) => new EndpointConnection(endpoint, true, connect));
  }

  get all(): readonly EndpointConnection[] {
    return this.#all;
  }

  /** Undefined if the user gave no address. */
  get current(): EndpointConnection | undefined {
    return this.#all[this.#current];
  }

  /** All connections, starting with the current one. */
  fromCurrent(): readonly EndpointConnection[] {
    return [...this.#all.slice(this.#current), ...this.#all.slice(0, this.#current)];
  }

  /** The connections to addresses from the user, starting with the current one. */
  given(): readonly EndpointConnection[] {
    return this.fromCurrent().filter((connection) => connection.isGiven);
  }

  has(endpoint: Endpoint): boolean {
    return this.#all.some((connection) => addressOf(connection.endpoint) === addressOf(endpoint));
  }

  /** Lets the next call use the connection after `failed`, unless another call has moved on already. */
  leave(failed: EndpointConnection): void {
    if (this.current !== failed) return;
    const others = this.fromCurrent().slice(1);
    const next = others.find(({ isSilent, isDown }) => !isSilent && !isDown);
    if (next === undefined) this.#isStuck = true;
    else this.use(next);
  }

  /** Lets the next call use this one of `all`. */
  use(connection: EndpointConnection): void {
    this.#current = this.#all.indexOf(connection);
    this.#isStuck = false;
    connection.isDown = false;
  }

  /** Called when a search has ended. The current connection may work again before the next search. */
  onSearched(): void {
    this.#isStuck = false;
  }

  /** Creates a connection that no call uses until it is added. */
  prepare(endpoint: Endpoint): EndpointConnection {
    return new EndpointConnection(endpoint, false, this.#connect);
  }

  add(learnt: EndpointConnection): void {
    this.#all = [...this.#all, learnt];
    this.onUp(learnt);
  }

  /** Called when a learnt address has answered a search. */
  onUp(learnt: EndpointConnection): void {
    learnt.isDown = false;
    if (this.#isStuck && this.#all.includes(learnt)) this.use(learnt);
  }

  /** Removes the learnt addresses that are not in `endpoints`. Their running calls may finish. */
  keepLearnt(endpoints: readonly Endpoint[]): void {
    const wanted = new Set(endpoints.map(addressOf));
    const { current } = this;
    const isKept = ({ isGiven, endpoint }: EndpointConnection): boolean => isGiven || wanted.has(addressOf(endpoint));
    const removed = this.#all.filter((connection) => !isKept(connection));
    if (removed.length === 0) return;
    this.#all = this.#all.filter(isKept);
    this.#current = Math.max(0, current === undefined ? 0 : this.#all.indexOf(current));
    for (const connection of removed) connection.close().catch(() => undefined);
  }

  async close(): Promise<void> {
    await Promise.all(this.#all.map((connection) => connection.close()));
  }
}
