/** The cluster key of a running machine. It follows the file, and knows which generation each connection uses. */
import type { X509Certificate } from "node:crypto";
import type { Socket } from "node:net";
import { errorText, type Logger } from "@quorate/base";
import { stampOf } from "../tls/files.ts";
import type { TlsMaterial, TlsPolicy } from "../tls/policy.ts";
import { keyPolicy, type Machine, materialFor } from "./credentials.ts";
import { followFile } from "./following.ts";
import { type ClusterKey, exposureOf, fingerprintOf, readClusterKey, type Side } from "./key-file.ts";

const unrelated =
  "it shares no generation with the key in use, so it may be the key of another cluster; put the right file back, or restart this member if it is right";

interface Loaded extends Readonly<Record<Side, TlsMaterial>> {
  readonly key: ClusterKey;
}

interface Visitor {
  readonly side: Side;
  /** Undefined if its certificate is from an authority below one of the key. */
  readonly fingerprint: string | undefined;
  readonly dismiss: () => void;
}

export interface GenerationInUse {
  readonly number: number;
  readonly fingerprint: string;
  readonly signs: boolean;
  /** Open connections of clients with a certificate of this generation. */
  readonly clients: number;
}

async function load(machine: Machine, key: ClusterKey = readClusterKey(machine.file)): Promise<Loaded> {
  return {
    key,
    members: await materialFor(key, "members", machine),
    clients: await materialFor(key, "clients", machine),
  };
}

export class KeyRing {
  /** The file has changed, but the previous key stays in force. */
  isFileRefused = false;
  #machine: Machine;
  readonly #logger: Logger;
  readonly #visitors: Set<Visitor> = new Set();
  #loaded: Loaded;

  private constructor(machine: Machine, logger: Logger, loaded: Loaded) {
    this.#machine = machine;
    this.#logger = logger;
    this.#loaded = loaded;
  }

  /** The ring lasts as long as its thread, and does not keep it alive. @throws Error if the file cannot be used. */
  static async open(machine: Machine, logger: Logger): Promise<KeyRing> {
    const stamp = stampOf(machine.file);
    const ring = new KeyRing(machine, logger, await load(machine));
    ring.#announce();
    followFile(machine.file, stamp, () => ring.#reload());
    return ring;
  }

  /** Issues the certificates again, if the machine has another name or other hosts. */
  async reissue({ name, hosts }: Pick<Machine, "name" | "hosts">): Promise<void> {
    if (name === this.#machine.name && hosts.join() === this.#machine.hosts.join()) return;
    this.#machine = { ...this.#machine, name, hosts };
    const before = this.#loaded;
    const loaded = await load(this.#machine, before.key);
    // The file may have changed meanwhile.
    this.#loaded = this.#loaded === before ? loaded : await load(this.#machine, this.#loaded.key);
  }

  policy(side: Side): TlsPolicy {
    return { ...keyPolicy(() => this.#loaded[side]), follow: (...visit) => this.#follow(side, ...visit) };
  }

  generations(): GenerationInUse[] {
    const visitors = [...this.#visitors].filter(({ side }) => side === "clients");
    return this.#loaded.key.map((generation, at) => {
      const fingerprint = fingerprintOf(generation);
      const clients = visitors.filter((one) => one.fingerprint === fingerprint).length;
      return { number: generation.number, fingerprint, signs: at === 0, clients };
    });
  }

  #follow(side: Side, socket: Socket, certificate: X509Certificate, dismiss: () => void): void {
    const generation = this.#loaded.key.find((one) => certificate.verify(one[side].certificate.publicKey));
    const visitor = { side, fingerprint: generation && fingerprintOf(generation), dismiss };
    this.#visitors.add(visitor);
    socket.once("close", () => this.#visitors.delete(visitor));
  }

  async #reload(): Promise<void> {
    const before = this.#loaded.key.map(fingerprintOf);
    try {
      const loaded = await load(this.#machine);
      if (!loaded.key.some((one) => before.includes(fingerprintOf(one)))) throw new Error(unrelated);
      this.#loaded = loaded;
    } catch (error) {
      this.isFileRefused = true;
      const fields = { file: this.#machine.file, error: errorText(error) };
      this.#logger.log("error", "cannot use the changed cluster key; the member still uses the previous one", fields);
      return;
    }
    this.isFileRefused = false;
    this.#announce();
    const trusted = this.#loaded.key.map(fingerprintOf);
    if (before.every((one) => trusted.includes(one))) return;
    for (const { fingerprint = "", dismiss } of this.#visitors) if (!trusted.includes(fingerprint)) dismiss();
  }

  #announce(): void {
    const { file } = this.#machine;
    const trusts = this.generations().map(({ number, fingerprint }) => `generation ${number} (${fingerprint})`);
    this.#logger.log("info", "issued the certificates of this machine from the cluster key", {
      file,
      "signs-with": trusts[0],
      trusts,
    });
    const error = exposureOf(file);
    if (error !== undefined) this.#logger.log("warn", "check file permission", { error });
  }
}
