import { connect, type ConnectOptions, type Etcd, type LiveSession } from "@quorate/client";

/** The clients of a test cluster or an embedded member, which end with it. */
export class OwnedClients {
  readonly #all: Set<Etcd> = new Set();
  readonly #owner: string;
  #isClosed = false;

  constructor(owner: "cluster" | "member") {
    this.#owner = owner;
  }

  open(options: ConnectOptions): Etcd {
    if (this.#isClosed) throw new Error(`the ${this.#owner} is closed`);
    for (const old of this.#all) if (old.client.isClosed) this.#all.delete(old);
    const etcd = connect(options);
    this.#all.add(etcd);
    return etcd;
  }

  get sessions(): LiveSession[] {
    return [...this.#all].flatMap((etcd) => etcd.sessions);
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    // A client would wait for the locks that a test has not released. They end with the cluster anyway.
    const sessions = this.#owner === "cluster" ? this.sessions : [];
    await Promise.all([...sessions, ...this.#all].map((one) => one.close()));
  }
}
