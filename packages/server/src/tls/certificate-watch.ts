import { type Clock, crc32cUpdate, type Logger, type Timer, utf8Encode } from "@quorate/base";
import type { CertificateInUse, TlsPolicy } from "@quorate/platform";
import type { KeyRing } from "@quorate/platform/cluster-key";
import type { MetricsWriter, Sample } from "../metrics/exposition.ts";

const dayMs = 24 * 3_600_000;
/** The log warns once a day from this time before a certificate expires. */
const warningMs = 30 * dayMs;
const checkMs = 3_600_000;

interface Watched extends CertificateInUse {
  readonly side: string;
  readonly endMs: number;
}

const subjectOf = ({ certificate }: CertificateInUse): string => certificate.subject.replaceAll("\n", ", ");

/** Reports the expiry of all certificates in use: a gauge for each one, and warnings in the log. */
export class CertificateWatch {
  readonly #clock: Clock;
  readonly #logger: Logger;
  readonly #policies: Readonly<Record<string, TlsPolicy | undefined>>;
  readonly #ring: KeyRing | undefined;
  /** Wall clock time of the last warning, by fingerprint. */
  readonly #warnedMs: Map<string, number> = new Map();
  #timer: Timer | undefined;

  /** @param policies by the side of the server that uses them. */
  constructor(clock: Clock, logger: Logger, policies: Readonly<Record<string, TlsPolicy | undefined>>, ring?: KeyRing) {
    this.#ring = ring;
    this.#clock = clock;
    this.#logger = logger;
    this.#policies = policies;
  }

  /** Returns each certificate once per file and side. */
  #watched(): Watched[] {
    const found = new Map<string, Watched>();
    for (const [side, policy] of Object.entries(this.#policies)) {
      for (const { file, certificate } of policy?.material().certificates ?? []) {
        const endMs = Date.parse(certificate.validTo);
        found.set(`${side} ${file} ${certificate.fingerprint256}`, { side, file, certificate, endMs });
      }
    }
    return [...found.values()];
  }

  /** Checks now and every hour. */
  start(): void {
    const nowMs = this.#clock.wallMs();
    for (const watched of this.#watched()) {
      const { certificate, endMs } = watched;
      const warnedMs = this.#warnedMs.get(certificate.fingerprint256) ?? Number.NEGATIVE_INFINITY;
      if (endMs - nowMs > warningMs || nowMs - warnedMs < dayMs) continue;
      this.#warnedMs.set(certificate.fingerprint256, nowMs);
      this.#warn(watched, endMs <= nowMs);
    }
    this.#timer = this.#clock.startTimer(checkMs, () => this.start());
  }

  #warn(watched: Watched, isOver: boolean): void {
    const advice = "replace the file; the member reads the new file without a restart";
    const message = `a certificate ${isOver ? "has expired" : "expires within 30 days"}; ${advice}`;
    this.#logger.log(isOver ? "error" : "warn", message, {
      file: watched.file,
      subject: subjectOf(watched),
      "not-after": new Date(watched.endMs).toISOString(),
    });
  }

  write(w: MetricsWriter): void {
    const samples = this.#watched().map((watched): Sample => {
      const { side, file, certificate, endMs } = watched;
      return [{ side, file, subject: subjectOf(watched), serial: certificate.serialNumber }, endMs / 1000];
    });
    w.own("quorate_tls_certificate_expiry_timestamp_seconds", samples);
    w.own("quorate_tls_files_refused", Number(Object.values(this.#policies).some((one) => one?.areFilesRefused?.())));
    const generations = this.#ring?.generations() ?? [];
    const each = (field: "signs" | "clients"): Sample[] =>
      generations.map((one) => [{ fingerprint: one.fingerprint, generation: `${one.number}` }, Number(one[field])]);
    w.own("quorate_cluster_key_signs", each("signs"));
    w.own("quorate_cluster_key_clients", each("clients"));
    const revocations = this.#ring?.revocations().toSorted() ?? [];
    w.own("quorate_cluster_key_revocations_checksum", crc32cUpdate(0, utf8Encode(revocations.join())));
    w.own("quorate_cluster_key_file_refused", Number(this.#ring?.isFileRefused === true));
  }

  stop(): void {
    this.#timer?.cancel();
  }
}
