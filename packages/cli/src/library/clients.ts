import { connect, type ConnectOptions, type Etcd, type LiveSession } from "@quorate/client";

/** The clients of a test cluster or an embedded member, which end with it. */
export class Clients {
  readonly #all: Set<Etcd> = new Set();

  open(options: ConnectOptions): Etcd {
    for (const old of this.#all) if (old.client.isClosed) this.#all.delete(old);
    const etcd = connect(options);
    this.#all.add(etcd);
    return etcd;
  }

  get sessions(): LiveSession[] {
    return [...this.#all].flatMap((etcd) => etcd.sessions);
  }

  async close(): Promise<void> {
    await Promise.all([...this.#all].map((etcd) => etcd.close()));
  }
}
