import { type Clock, type Logger, LogThrottle, TaskGroup } from "@quorate/base";
import {
  type CertificateInUse,
  expiresSoon,
  looksSelfSigned,
  subjectText,
  type TlsPolicy,
  type Validity,
  validityOf,
} from "@quorate/platform";
import type { KeyRing } from "@quorate/platform/cluster-key";
import { ClientCertificates } from "./client-certificates.ts";

const dayMs = 24 * 3_600_000;
const checkMs = 5 * 60_000;

interface Watched extends CertificateInUse, Validity {
  readonly side: string;
}

/** Lists the certificates in use, and warns in the log before they expire, or if OpenSSL will refuse them. */
export class CertificateWatch {
  readonly ring: KeyRing | undefined;
  readonly clients: ClientCertificates;
  readonly #clock: Clock;
  readonly #logger: Logger;
  readonly #policies: Readonly<Record<string, TlsPolicy | undefined>>;
  readonly #logThrottle: LogThrottle;
  readonly #tasks: TaskGroup;

  /** @param policies by the side of the server that uses them. */
  constructor(clock: Clock, logger: Logger, policies: Readonly<Record<string, TlsPolicy | undefined>>, ring?: KeyRing) {
    this.ring = ring;
    this.clients = new ClientCertificates(clock);
    this.#clock = clock;
    this.#logger = logger;
    this.#policies = policies;
    this.#logThrottle = new LogThrottle(() => clock.nowMs(), dayMs);
    this.#tasks = new TaskGroup(clock);
  }

  /** Returns each certificate once per file and side. */
  certificates(): Watched[] {
    const found = new Map<string, Watched>();
    for (const [side, policy] of Object.entries(this.#policies)) {
      for (const { file, certificate } of policy?.material().certificates ?? []) {
        found.set(`${side} ${file} ${certificate.fingerprint256}`, {
          side,
          file,
          certificate,
          ...validityOf(certificate),
        });
      }
    }
    return [...found.values()];
  }

  /** Checks now and from then on. It warns of a certificate once a day, and again when it has expired. */
  start(): void {
    this.#check();
    this.#tasks.every(checkMs, () => this.#check());
  }

  #check(): void {
    const nowMs = this.#clock.wallMs();
    for (const watched of this.certificates()) {
      const { certificate, endMs } = watched;
      const isOver = endMs <= nowMs;
      if (expiresSoon(watched, nowMs) && this.#logThrottle.passes(`${certificate.fingerprint256} ${isOver}`))
        this.#warn(watched, isOver);
    }
    this.#warnOfSubjects();
  }

  #warnOfSubjects(): void {
    const all = this.certificates();
    const refused = all.filter((one) => all.some((ca) => looksSelfSigned(one.certificate, ca.certificate)));
    const message =
      "a certificate has the same subject as its CA, so Quorate and other programs with OpenSSL refuse it; issue it again with another subject (CN)";
    for (const { file } of refused) if (this.#logThrottle.passes(file)) this.#logger.log("warn", message, { file });
  }

  #warn(watched: Watched, isOver: boolean): void {
    const advice = "replace the file; the member reads the new file without a restart";
    const message = `a certificate ${isOver ? "has expired" : "expires soon"}; ${advice}`;
    this.#logger.log(isOver ? "error" : "warn", message, {
      file: watched.file,
      subject: subjectText(watched.certificate),
      "not-after": new Date(watched.endMs).toISOString(),
    });
  }

  get areFilesRefused(): boolean {
    return Object.values(this.#policies).some((one) => one?.areFilesRefused?.());
  }

  stop(): void {
    this.#tasks.stop();
  }
}
