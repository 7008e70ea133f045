/** A steady load on the API servers, with a record of each call. */
import { join } from "node:path";
import { expect } from "vitest";
import { type Program, waitFor } from "../../../support/index.ts";
import { type Host, shellAt } from "./hosts.ts";

export interface ApiCall {
  readonly address: string;
  readonly method: "POST" | "PUT" | "GET" | "DELETE";
  /** The name of the ConfigMap. */
  readonly name: string;
  readonly error?: string;
  readonly durationMs: number;
}

export class ApiLoad {
  readonly #writer: Program;
  readonly #servers: readonly Host[];
  readonly #namespace: string;

  private constructor(writer: Program, servers: readonly Host[], namespace: string) {
    this.#writer = writer;
    this.#servers = servers;
    this.#namespace = namespace;
  }

  /** Creates a namespace, and calls the API server of each of `servers` directly, up to ten times a second. */
  static async start(client: Host, servers: readonly Host[], namespace = "load"): Promise<ApiLoad> {
    await shellAt(client, `kubectl create namespace ${namespace}`);
    const script = join(import.meta.dirname, "api-writer.ts");
    const writer = client.spawn("node", script, namespace, ...servers.map(({ address }) => address));
    const load = new ApiLoad(writer, servers, namespace);
    await load.progress();
    return load;
  }

  get calls(): ApiCall[] {
    return this.#writer.logLines() as unknown as ApiCall[];
  }

  /** Waits until each API server has answered ten more calls. */
  async progress(): Promise<void> {
    const before = this.calls.length;
    const hasAnswered = (server: Host) =>
      this.calls.slice(before).filter(({ address }) => address === server.address).length >= 10;
    await waitFor("calls at each API server", () => this.#servers.every(hasAnswered), { timeoutMs: 120_000 });
  }

  /** Stops the load. Checks that no call has failed, and that each API server has exactly the written objects. */
  async finish(): Promise<ApiCall[]> {
    await this.progress();
    expect(await this.#writer.stop(90_000), this.#writer.tail()).toMatchObject({ code: 0 });
    const { calls } = this;
    expect(calls.filter(({ error }) => error !== undefined)).toEqual([]);
    const namesOf = (wanted: string) =>
      new Set(calls.filter(({ method }) => method === wanted).map(({ name }) => name));
    const expected = [...namesOf("POST").difference(namesOf("DELETE"))].map((name) => `${name} updated`);
    for (const server of this.#servers) {
      const path = `/api/v1/namespaces/${this.#namespace}/configmaps`;
      const { items } = JSON.parse(
        await shellAt(server, `kubectl --server https://${server.address}:6443 get --raw ${path}`),
      );
      const found = items.map(({ metadata, data }) => `${metadata.name} ${data.state}`);
      expect(found.filter((line) => line.startsWith("load-")).sort(), server.name).toEqual(expected.sort());
    }
    return calls;
  }
}
