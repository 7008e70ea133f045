import { type Clock, type Logger, type Timer } from "@quorate/base";
import { type CertificateInUse, looksSelfSigned, type TlsPolicy } from "@quorate/platform";
import type { KeyRing } from "@quorate/platform/cluster-key";

const dayMs = 24 * 3_600_000;
/** The log warns once a day from this time before a certificate expires. */
const warningMs = 30 * dayMs;
const checkMs = 3_600_000;

interface Watched extends CertificateInUse {
  readonly side: string;
  readonly endMs: number;
}

export const subjectOf = ({ certificate }: CertificateInUse): string => certificate.subject.replaceAll("\n", ", ");

/** Lists the certificates in use, and warns in the log before they expire, or if OpenSSL will refuse them. */
export class CertificateWatch {
  readonly ring: KeyRing | undefined;
  readonly #clock: Clock;
  readonly #logger: Logger;
  readonly #policies: Readonly<Record<string, TlsPolicy | undefined>>;
  /** Wall clock time of the last warning, by fingerprint. */
  readonly #warnedMs: Map<string, number> = new Map();
  #timer: Timer | undefined;

  /** @param policies by the side of the server that uses them. */
  constructor(clock: Clock, logger: Logger, policies: Readonly<Record<string, TlsPolicy | undefined>>, ring?: KeyRing) {
    this.ring = ring;
    this.#clock = clock;
    this.#logger = logger;
    this.#policies = policies;
  }

  /** Returns each certificate once per file and side. */
  certificates(): Watched[] {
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
    for (const watched of this.certificates()) {
      const { certificate, endMs } = watched;
      const warnedMs = this.#warnedMs.get(certificate.fingerprint256) ?? Number.NEGATIVE_INFINITY;
      if (endMs - nowMs > warningMs || nowMs - warnedMs < dayMs) continue;
      this.#warnedMs.set(certificate.fingerprint256, nowMs);
      this.#warn(watched, endMs <= nowMs);
    }
    this.#warnOfSubjects();
    this.#timer = this.#clock.startTimer(checkMs, () => this.start());
  }

  #warnOfSubjects(): void {
    const all = this.certificates();
    const refused = all.filter((one) => all.some((ca) => looksSelfSigned(one.certificate, ca.certificate)));
    const message =
      "a certificate has the same subject as its CA, so Quorate and other programs with OpenSSL refuse it; issue it again with another subject (CN)";
    for (const file of new Set(refused.map((one) => one.file))) this.#logger.log("warn", message, { file });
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

  get areFilesRefused(): boolean {
    return Object.values(this.#policies).some((one) => one?.areFilesRefused?.());
  }

  stop(): void {
    this.#timer?.cancel();
  }
}
