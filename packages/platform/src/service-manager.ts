/**
 * Tells systemd that this process has started, or is ready.
 *
 * systemd waits for a datagram on a unix socket, and accepts it only from the process that it started. Node cannot create
 * such a socket. So Perl connects one, and passes it to this process over the channel for messages of a child process.
 * Node does not know this kind of socket and does not report it, but keeps it open as long as the channel.
 */
import { spawn } from "node:child_process";
import { appendFileSync, readdirSync, statSync, writeSync } from "node:fs";
import { errorText, type Logger } from "@quorate/base";

/** The number of Linux's system call `sendmsg`, for which Perl has no function. */
const sendmsgNumbers: Readonly<Record<string, number>> = {
  x64: 46,
  arm64: 211,
  riscv64: 211,
  loong64: 211,
  arm: 296,
  ia32: 370,
  ppc64: 341,
  s390x: 370,
};

/** Sends the socket with its inode number as the message, and waits until it is killed or the channel closes. */
const passSocket = String.raw`
  my ($path, $sendmsg) = @ARGV;
  $path =~ s/^\@/\0/;
  socket(S, AF_UNIX, SOCK_DGRAM, 0) && connect(S, pack_sockaddr_un($path)) or die "$!\n";
  my $text = (stat S)[1] . "\n";
  my $vector = pack("P L!", $text, length $text);
  my $control = pack("L! i i i", length pack("L! i i i"), SOL_SOCKET, SCM_RIGHTS, fileno S);
  my $message = pack("P i x![P] P L! P L! i x![P]", undef, 0, $vector, 1, $control, length $control, 0);
  syscall(0 + $sendmsg, 0, $message, 0) > 0 or die "sendmsg: $!\n";
  <STDIN>;`;

function descriptorOfSocket(inode: unknown): number {
  for (const name of readdirSync("/proc/self/fd")) {
    const info = statSync(`/proc/self/fd/${name}`, { throwIfNoEntry: false });
    if (info?.isSocket() === true && info.ino === inode) return Number(name);
  }
  throw new Error("the socket did not arrive");
}

function send(socket: string, text: string): Promise<void> {
  return new Promise((resolve, reject) => {
    const sendmsg = sendmsgNumbers[process.arch];
    if (sendmsg === undefined) throw new Error(`not supported on ${process.arch}`);
    const args = ["-MSocket", "-e", passSocket, "--", socket, String(sendmsg)];
    const perl = spawn("perl", args, { stdio: ["ipc", "ignore", "pipe"] });
    let said = "";
    perl.stderr?.setEncoding("utf8").on("data", (part: string) => {
      said += part;
    });
    perl.on("error", (error) => reject(new Error(`${error.message}; is Perl installed?`)));
    perl.on("close", () => reject(new Error(said.trim())));
    perl.once("message", (inode) => {
      try {
        writeSync(descriptorOfSocket(inode), text);
        resolve();
      } catch (error) {
        reject(new Error(errorText(error)));
      }
      perl.kill();
    });
  });
}

interface ServiceState {
  /** A unit with `Type=notify`, as etcd's, waits for this, and otherwise stops the process after 90 s. */
  readonly isReady: boolean;
  /** One line for `systemctl status`. The next state replaces it. */
  readonly status?: string;
}

/** Reports the state of this process to systemd. Does nothing if systemd does not listen. */
export class ServiceManager {
  readonly #socket: string;
  readonly #logger: Logger;
  #reported: Required<ServiceState> = { isReady: false, status: "" };
  #sent: Promise<void> = Promise.resolve();

  /** @param variables the environment. */
  constructor(variables: Readonly<Record<string, string | undefined>>, logger: Logger) {
    this.#socket = variables["NOTIFY_SOCKET"] ?? "";
    this.#logger = logger;
  }

  /** Sends what has changed, after all earlier messages. A process that was ready stays so. Never rejects. */
  notify({ isReady, status = "" }: ServiceState): Promise<void> {
    const becomesReady = isReady && !this.#reported.isReady;
    const lines = [
      ...(becomesReady ? ["READY=1"] : []),
      ...(status === this.#reported.status ? [] : [`STATUS=${status.replaceAll("\n", " ")}`]),
    ];
    this.#reported = { isReady: isReady || this.#reported.isReady, status };
    if (this.#socket !== "" && lines.length > 0)
      this.#sent = this.#sent.then(() => this.#send(lines.join("\n"), becomesReady));
    return this.#sent;
  }

  async #send(text: string, becomesReady: boolean): Promise<void> {
    try {
      await send(this.#socket, text);
      if (becomesReady) this.#logger.log("info", "successfully notified init daemon");
    } catch (cause) {
      if (!becomesReady) return;
      const error = `cannot send to ${this.#socket}: ${errorText(cause)}`;
      const advice = "if the unit has Type=notify, change it to Type=exec, or systemd stops this process";
      this.#logger.log("error", "failed to notify systemd for readiness", { error, advice });
    }
  }
}

/** Tells systemd that a process without further states is ready. Never rejects. */
export const notifyReady = (variables: Readonly<Record<string, string | undefined>>, logger: Logger): Promise<void> =>
  new ServiceManager(variables, logger).notify({ isReady: true });

/**
 * Creates the file for which `systemctl start` waits with deploy/quorate.service. Does nothing without that unit.
 * Never throws.
 *
 * @param variables the environment.
 */
export function notifyStarted(variables: Readonly<Record<string, string | undefined>>, logger: Logger): void {
  const { QUORATE_STARTED_FILE: path = "" } = variables;
  if (path === "") return;
  try {
    appendFileSync(path, "");
  } catch (error) {
    logger.log("warn", "cannot tell systemd that the member has started", { error: errorText(error) });
  }
}
