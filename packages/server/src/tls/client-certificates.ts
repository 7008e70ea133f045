/** Knows when the certificates of this member's clients expire. */
import { type Clock, plainAddress } from "@quorate/base";
import { commonName, expiresSoon, type TlsPolicy, type Validity, validityOf } from "@quorate/platform";

/** A script connects only for a moment, so its certificate counts for this time afterwards. */
const lingerMs = 3_600_000;
const lingeringMax = 1000;

export interface ShownCertificate extends Validity {
  /** The common name. Empty if it has none. */
  readonly user: string;
  /** Of the latest connection. */
  address: string;
  /** Those that are open. */
  connections: number;
}

export class ClientCertificates {
  readonly #clock: Pick<Clock, "nowMs" | "wallMs">;
  /** By fingerprint. */
  readonly #open: Map<string, ShownCertificate> = new Map();
  /** The certificate of each user's latest connection, the oldest first. So a renewal ends the warning. */
  readonly #latest: Map<string, { readonly shown: ShownCertificate; readonly atMs: number }> = new Map();

  constructor(clock: Pick<Clock, "nowMs" | "wallMs">) {
    this.#clock = clock;
  }

  readonly follow: NonNullable<TlsPolicy["follow"]> = ({ socket, certificate }) => {
    const id = certificate.fingerprint256;
    const shown = this.#open.get(id) ?? {
      ...validityOf(certificate),
      user: commonName(certificate) ?? "",
      address: "",
      connections: 0,
    };
    shown.address = plainAddress(socket.remoteAddress ?? "");
    shown.connections += 1;
    this.#open.set(id, shown);
    this.#latest.delete(shown.user);
    const [oldest = ""] = this.#latest.keys();
    if (this.#latest.size >= lingeringMax) this.#latest.delete(oldest);
    this.#latest.set(shown.user, { shown, atMs: this.#clock.nowMs() });
    socket.once("close", () => {
      shown.connections -= 1;
      if (shown.connections === 0) this.#open.delete(id);
    });
  };

  /** Returns those that expire soon, or the others. The earliest end comes first. */
  list(isSoon: boolean): ShownCertificate[] {
    const nowMs = this.#clock.wallMs();
    // A client with short certificates renews them, so the one of its last visit may just be outdated.
    const lingering = [...this.#latest.values()].filter(
      ({ shown, atMs }) => this.#clock.nowMs() - atMs < Math.min(lingerMs, shown.lifetimeMs / 10),
    );
    return [...new Set([...this.#open.values(), ...lingering.map(({ shown }) => shown)])]
      .filter((shown) => expiresSoon(shown, nowMs) === isSoon)
      .sort((a, b) => a.endMs - b.endMs);
  }
}
