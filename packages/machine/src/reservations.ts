/** An empty machine's part of `quorate init`. `init-plan.ts` has the protocol. */
import { DiskError, diskReserveBytesMin, invariant } from "@quorate/base";
import {
  chunkHeadBytes,
  done,
  type InitPlan,
  type MemberOptions,
  type AdminResponse,
  type PeersPort,
  reach,
  type Reservation,
} from "@quorate/member";
import { diskErrorText, removeOwn, type Sha256 } from "@quorate/datadir";
import { receivedBackup, storedReservation, storeReservation } from "./init-files.ts";
import type { StartPorts } from "./start-ports.ts";

/** An init that was heard within this time still runs, so no other one replaces it. */
const activeMs = 2000;

const overtaken: AdminResponse = { kind: "overtaken", why: "another quorate init is running" };

export class Reservations {
  reservation: Reservation | undefined;
  /** Set while the machine asks a running cluster to admit it. */
  isApplying = false;
  /** Called when the reservation is decided. */
  onDecided: () => void = () => undefined;
  readonly #options: MemberOptions;
  readonly #ports: StartPorts;
  readonly #peers: PeersPort;
  #heardMs: number = Number.NEGATIVE_INFINITY;
  #isChanging = false;
  #received: { readonly hash: Sha256; bytes: number } | undefined;

  constructor(options: MemberOptions, ports: StartPorts, peers: PeersPort) {
    this.#options = options;
    this.#ports = ports;
    this.#peers = peers;
    this.reservation = storedReservation(options, ports.disk);
  }

  get isActive(): boolean {
    return this.#isChanging || this.#ports.clock.nowMs() - this.#heardMs < activeMs;
  }

  /** Runs one change at a time. */
  async #change(work: () => Promise<AdminResponse>): Promise<AdminResponse> {
    if (this.#isChanging || this.isApplying) return overtaken;
    this.#isChanging = true;
    try {
      return await work();
    } catch (error) {
      if (!(error instanceof DiskError)) throw error;
      return { kind: "refused", why: diskErrorText(error) ?? error.message };
    } finally {
      this.#isChanging = false;
    }
  }

  /** @param replaces the reservation that the init has seen here, or 0. */
  async accept(plan: InitPlan, replaces: bigint): Promise<AdminResponse> {
    if (this.isActive || this.reservation?.isDecided === true || (this.reservation?.id ?? 0n) !== replaces)
      return overtaken;
    return await this.#change(async () => {
      const why = this.#whyNoSpace(plan);
      if (why !== undefined) return { kind: "refused", why };
      const reply = await this.#checkReach(plan);
      if (reply.kind !== "done") return reply;
      await this.#store({ ...plan, isDecided: false });
      removeOwn(this.#ports.disk, receivedBackup(this.#options));
      this.#received = { hash: this.#peers.sha256(), bytes: 0 };
      return done;
    });
  }

  #whyNoSpace({ backup }: InitPlan): string | undefined {
    const { dataDir } = this.#options;
    const { disk } = this.#ports;
    const earlier = disk.info(receivedBackup(this.#options))?.size ?? 0;
    const free = (disk.freeBytes?.(dataDir) ?? Number.POSITIVE_INFINITY) + earlier;
    const needed = 2 * (backup?.bytes ?? 0) + diskReserveBytesMin;
    return backup === undefined || free >= needed
      ? undefined
      : `the restore needs ${needed} bytes in ${dataDir}, but only ${free} are free`;
  }

  async #checkReach({ initialMembers, spares }: InitPlan): Promise<AdminResponse> {
    const replies = [...initialMembers, ...spares].map(async ({ name, peerUrls, token }): Promise<AdminResponse> => {
      const { why, isLate } = await reach(this.#ports.rpc, peerUrls, token);
      if (why === "") return done;
      const text = `it cannot reach ${name} at ${why}; check --initial-advertise-peer-urls there, and the firewall`;
      // The command asks again after `overtaken`, up to its timeout.
      return { kind: isLate ? "overtaken" : "refused", why: text };
    });
    return (await Promise.all(replies)).find(({ kind }) => kind !== "done") ?? done;
  }

  async #store(reservation: Reservation): Promise<void> {
    if (this.reservation?.isDecided === true) {
      invariant(reservation.id === this.reservation.id, "a machine bootstraps two clusters");
      invariant(reservation.isDecided, "a machine takes back its decision to bootstrap");
    }
    await storeReservation(this.#options, this.#ports.disk, reservation);
    this.reservation = reservation;
    this.#heardMs = this.#ports.clock.nowMs();
  }

  /** Takes the next chunk of the backup. A chunk may arrive twice. */
  async receive(chunk: Uint8Array): Promise<AdminResponse> {
    const head = new DataView(chunk.buffer, chunk.byteOffset, chunk.length);
    const received = this.#received;
    if (received === undefined || chunk.length < chunkHeadBytes || head.getBigUint64(0) !== this.reservation?.id)
      return overtaken;
    if (Number(head.getBigUint64(8)) !== received.bytes) return done;
    return await this.#change(async () => {
      const bytes = chunk.subarray(chunkHeadBytes);
      const file = this.#ports.disk.open(receivedBackup(this.#options), "create");
      await file.writeAllAt([bytes], received.bytes).finally(() => file.close());
      received.hash.update(bytes);
      received.bytes += bytes.length;
      this.#heardMs = this.#ports.clock.nowMs();
      return done;
    });
  }

  /** Makes the backup durable, if it is the one with this SHA-256. */
  async seal(id: bigint, sha256: string): Promise<AdminResponse> {
    const reservation = this.reservation;
    const received = this.#received;
    if (reservation?.id !== id || received === undefined) return overtaken;
    return await this.#change(async () => {
      this.#received = undefined;
      if (received.hash.digest().toHex() !== sha256) return { kind: "refused", why: "the backup has arrived damaged" };
      const file = this.#ports.disk.open(receivedBackup(this.#options), "write");
      await file.sync().finally(() => file.close());
      // This fsyncs the name of the backup too.
      await this.#store(reservation);
      return done;
    });
  }

  async decide(id: bigint): Promise<AdminResponse> {
    const { reservation } = this;
    if (reservation?.id !== id) return overtaken;
    if (reservation.isDecided) return done;
    return await this.#change(async () => {
      await this.#store({ ...reservation, isDecided: true });
      this.onDecided();
      return done;
    });
  }
}
