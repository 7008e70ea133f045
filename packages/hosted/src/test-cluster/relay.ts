/** A port that passes its connections on to a member, and can hold or break them. */
import { once } from "node:events";
import { type AddressInfo, connect, createServer, type Server, type Socket } from "node:net";

export interface RelayState {
  /** The port of the member. Undefined breaks all connections, like a killed process. */
  readonly port: number | undefined;
  /** No data passes, as in a partition or a pause. */
  readonly isHeld: boolean;
}

class Link {
  readonly near: Socket;
  readonly far: Socket;
  #isFlowing = false;

  constructor(near: Socket, port: number, onClosed: () => void) {
    this.near = near;
    this.far = connect({ host: "127.0.0.1", port, noDelay: true, allowHalfOpen: true });
    for (const [one, other] of [[near, this.far] as const, [this.far, near] as const]) {
      one.on("error", () => other.destroy());
      one.on("close", () => (other.destroyed ? onClosed() : other.destroySoon()));
    }
  }

  hold(isHeld: boolean): void {
    if (this.#isFlowing === !isHeld) return;
    this.#isFlowing = !isHeld;
    if (isHeld) for (const socket of [this.near, this.far]) socket.unpipe().pause();
    else this.near.pipe(this.far).pipe(this.near);
  }

  break(): void {
    this.near.destroy();
    this.far.destroy();
  }
}

/** It keeps its port while the member is down, so that no other program can take it. */
export class Relay {
  readonly #server: Server = createServer({ noDelay: true, allowHalfOpen: true }, (socket) => this.#accept(socket));
  readonly #links: Set<Link> = new Set();
  readonly #state: () => RelayState;
  #port = 0;

  private constructor(state: () => RelayState) {
    this.#state = state;
  }

  /** Call `update` when `state` changes. */
  static async open(state: () => RelayState): Promise<Relay> {
    const relay = new Relay(state);
    await once(relay.#server.listen(0, "127.0.0.1"), "listening");
    relay.#port = (relay.#server.address() as AddressInfo).port;
    return relay;
  }

  get port(): number {
    return this.#port;
  }

  #accept(socket: Socket): void {
    const { port, isHeld } = this.#state();
    if (port === undefined) return void socket.destroy();
    const link: Link = new Link(socket, port, () => this.#links.delete(link));
    this.#links.add(link);
    link.hold(isHeld);
  }

  update(): void {
    const { port, isHeld } = this.#state();
    for (const link of this.#links) {
      if (port === undefined) link.break();
      else link.hold(isHeld);
    }
  }

  /** Breaks the connection that the member sees from this port. Returns false if there is none. */
  breakFrom(port: number | undefined): boolean {
    const link = [...this.#links].find(({ far }) => far.localPort === port);
    link?.break();
    return link !== undefined;
  }
}
