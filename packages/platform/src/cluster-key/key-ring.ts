/** The cluster key of a running machine. It follows the file. */
import { errorText, type Logger } from "@quorate/base";
import { stampOf } from "../tls/files.ts";
import type { SecureConnection, TlsMaterial, TlsPolicy } from "../tls/policy.ts";
import { type ToldTrust, toldTrustOf } from "./client-trust.ts";
import { Connections } from "./connections.ts";
import { keyPolicy, type CertifiedMachine, materialFor } from "./credentials.ts";
import { followFile } from "./following.ts";
import { type ClusterKey, exposureOf, fingerprintOf, readClusterKey, revocationsOf, type CaRole } from "./key-file.ts";
import { revocationText } from "./revocations.ts";
import { crossCertificatesMax } from "./rotation.ts";
import { changeRefusal } from "./trust.ts";
import type { Use } from "./uses.ts";

interface Loaded extends Readonly<Record<CaRole, TlsMaterial>> {
  readonly key: ClusterKey;
}

export interface GenerationInUse {
  readonly number: number;
  readonly fingerprint: string;
  readonly signs: boolean;
  /** Open connections of clients with a certificate of this generation. */
  readonly clients: number;
  readonly uses: readonly Use[];
}

/** The key from which each material was issued. */
const sources = new WeakMap<TlsMaterial, ClusterKey>();

async function load(machine: CertifiedMachine, key: ClusterKey = readClusterKey(machine.file)): Promise<Loaded> {
  const members = await materialFor(key, "members", machine);
  const clients = await materialFor(key, "clients", machine);
  sources.set(members, key).set(clients, key);
  return { key, members, clients };
}

export class KeyRing {
  /** The file has changed, but the previous key stays in force. */
  isFileRefused = false;
  #machine: CertifiedMachine;
  readonly #logger: Logger;
  readonly #connections: Connections = new Connections();
  #loaded: Loaded;

  private constructor(machine: CertifiedMachine, logger: Logger, loaded: Loaded) {
    this.#machine = machine;
    this.#logger = logger;
    this.#loaded = loaded;
  }

  /** The ring lasts as long as its thread, and does not keep it alive. @throws Error if the file cannot be used. */
  static async open(machine: CertifiedMachine, logger: Logger): Promise<KeyRing> {
    const stamp = stampOf(machine.file);
    const ring = new KeyRing(machine, logger, await load(machine));
    ring.#announce();
    followFile(machine.file, stamp, () => ring.#reload());
    return ring;
  }

  /** Issues the certificates again, if the machine has another name or other hosts. */
  async reissue({ name, hosts }: Pick<CertifiedMachine, "name" | "hosts">): Promise<void> {
    if (name === this.#machine.name && hosts.join() === this.#machine.hosts.join()) return;
    this.#machine = { ...this.#machine, name, hosts };
    const before = this.#loaded;
    const loaded = await load(this.#machine, before.key);
    // The file may have changed meanwhile.
    this.#loaded = this.#loaded === before ? loaded : await load(this.#machine, this.#loaded.key);
  }

  policy(role: CaRole): TlsPolicy {
    const follow = (connection: SecureConnection): void => {
      const { key } = this.#loaded;
      this.#connections.add(connection, role, sources.get(connection.material) ?? key, key);
    };
    return { ...keyPolicy(() => this.#loaded[role]), follow };
  }

  generations(): GenerationInUse[] {
    return this.#loaded.key.map((generation, at) => {
      const fingerprint = fingerprintOf(generation);
      const uses = this.#connections.uses.of(fingerprint, revocationsOf(this.#loaded.key));
      const clients = uses.reduce((sum, { connections }) => sum + connections, 0);
      return { number: generation.number, fingerprint, signs: at === 0, clients, uses };
    });
  }

  /** The time that the uses of the generations cover. */
  get watchedMs(): number {
    return this.#connections.uses.watchedMs;
  }

  /** How many cross certificates of dropped generations the key has, and can have. */
  get crossCertificates(): { readonly count: number; readonly max: number } {
    return { count: this.#loaded.key.flatMap(({ chain }) => chain).length, max: crossCertificatesMax };
  }

  revocations(): string[] {
    return revocationsOf(this.#loaded.key).map(revocationText);
  }

  toldTrust(): ToldTrust {
    return toldTrustOf(this.#loaded.key);
  }

  get file(): string {
    return this.#machine.file;
  }

  /** Returns the generations, oldest first, for a comparison with the key of another machine. */
  trust(): { fingerprint: string; revocations: string[] }[] {
    return this.#loaded.key
      .toSorted((a, b) => a.number - b.number)
      .map((one) => ({ fingerprint: fingerprintOf(one), revocations: one.revocations.map(revocationText) }));
  }

  async #reload(): Promise<void> {
    const before = this.#loaded.key;
    try {
      const loaded = await load(this.#machine);
      const refusal = changeRefusal(before, loaded.key);
      if (refusal !== undefined) throw new Error(refusal);
      this.#loaded = loaded;
    } catch (error) {
      this.isFileRefused = true;
      const fields = { file: this.#machine.file, error: errorText(error) };
      this.#logger.log("error", "cannot use the changed cluster key; the member still uses the previous one", fields);
      return;
    }
    this.isFileRefused = false;
    this.#announce();
    this.#connections.onKeyChanged(before, this.#loaded.key);
  }

  #announce(): void {
    const { file } = this.#machine;
    const trusts = this.generations().map(({ number, fingerprint }) => `generation ${number} (${fingerprint})`);
    this.#logger.log("info", "issued the certificates of this machine from the cluster key", {
      file,
      "signs-with": trusts[0],
      trusts,
      revocations: this.revocations().length,
    });
    const error = exposureOf(file);
    if (error !== undefined) this.#logger.log("warn", "check file permission", { error });
  }
}
