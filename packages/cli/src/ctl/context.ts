import { KvError, Status } from "@quorate/api";
import { errorText, AbortError } from "@quorate/base";
import { type CallerOptions, Client, ClientError, EndpointError, type TlsOptions } from "@quorate/client";
import { keyPairProblem, parseCertificates, pemText } from "@quorate/platform";
import { CommandError, Exit, type Io } from "../io.ts";
import type { Options } from "../pflag.ts";
import { makePrinter } from "../print/forms.ts";
import type { Printer } from "../print/printer.ts";
import { renewedTls } from "../renewed-tls.ts";
import { adaptAdvice } from "./advice.ts";

const statusNames: readonly string[] = Object.keys(Status).map((name) => name[0]?.toUpperCase() + name.slice(1));

/** Converts the error of a call to the message and the exit status of etcdctl. */
export function toCommandError(error: unknown, exitCode: number = Exit.error): CommandError {
  if (error instanceof CommandError) return error;
  if (error instanceof KvError) return new CommandError(exitCode, error.message, error.explanation);
  if (error instanceof EndpointError) return new CommandError(Exit.badArgs, error.message);
  if (error instanceof ClientError) return new CommandError(exitCode, callText(error), error.explanation);
  if (error instanceof AbortError) return new CommandError(Exit.interrupted, error.message);
  throw error;
}

/**
 * Formats the error of a failed call as etcdctl does: etcd's own texts as they are, other texts with their gRPC status.
 */
export function callText(error: KvError | ClientError): string {
  if (error instanceof KvError || error.status === Status.deadlineExceeded) return error.message;
  return `rpc error: code = ${statusNames[error.status] ?? error.status} desc = ${error.message}`;
}

/** One invocation of quoratectl: its arguments and options, its clients, and its output format. */
export class Context {
  readonly io: Io;
  readonly options: Options;
  readonly args: readonly string[];
  readonly #open: { close(): Promise<void> }[] = [];
  readonly #explained: Set<string> = new Set();

  constructor(io: Io, options: Options, args: readonly string[]) {
    this.io = io;
    this.options = options;
    this.args = args;
  }

  /** The arguments before `--`, and the command after it. `command` is undefined without `--`. */
  get program(): { readonly words: readonly string[]; readonly command: readonly string[] | undefined } {
    const cut = this.options.wordsBeforeDashes;
    if (cut === undefined) return { words: this.args, command: undefined };
    return { words: this.args.slice(0, cut), command: this.args.slice(cut) };
  }

  get timeoutMs(): number {
    return this.options.number("command-timeout");
  }

  /**
   * Returns the printer for `--write-out`. Call it before any request. @throws CommandError if the format is unknown.
   */
  printer(valueOnly = false): Printer {
    const form = this.options.string("write-out");
    const printer = makePrinter(form, this.io, this.options.bool("hex"), valueOnly);
    if (printer === undefined) throw new CommandError(Exit.badFeature, "unsupported output format");
    return printer;
  }

  #file(option: string): string | undefined {
    const path = this.options.string(option);
    if (path === "") {
      if (!this.options.given(option)) return undefined;
      throw new CommandError(Exit.badArgs, `empty string is passed to --${option} option`);
    }
    try {
      return pemText(this.io.readFile(path));
    } catch (error) {
      throw new CommandError(Exit.badArgs, errorText(error));
    }
  }

  #tls(): TlsOptions | undefined {
    const cert = this.#file("cert");
    const key = this.#file("key");
    const ca = this.#file("cacert");
    try {
      // Without a certificate in the file, Node would trust its own list of authorities.
      if (ca !== undefined) parseCertificates(ca);
    } catch (error) {
      throw new CommandError(Exit.badArgs, `--cacert ${this.options.string("cacert")}: ${errorText(error)}`);
    }
    const insecureSkipVerify = this.options.bool("insecure-skip-tls-verify");
    const secured = cert !== undefined || key !== undefined || ca !== undefined || insecureSkipVerify;
    if (!secured && this.options.bool("insecure-transport")) return undefined;
    if ((cert === undefined) !== (key === undefined)) {
      const paths = `key: ${this.options.string("key")}, cert: ${this.options.string("cert")}`;
      throw new CommandError(Exit.badArgs, `KeyFile and CertFile must both be present[${paths}]`);
    }
    const problem = cert === undefined || key === undefined ? undefined : keyPairProblem(cert, key);
    if (problem !== undefined) throw new CommandError(Exit.badArgs, problem);
    return { ca, cert, key, insecureSkipVerify };
  }

  /** The endpoints from the command line. Makes no request. */
  get endpoints(): readonly string[] {
    return this.options.strings("endpoints");
  }

  #callerOptions(endpoints: readonly string[], followMembers: boolean): CallerOptions {
    if (endpoints.length === 0) throw new CommandError(Exit.badConnection, "etcdclient: no available endpoints");
    const { io, timeoutMs } = this;
    const requestBytesMax = this.options.number("max-request-bytes");
    const responseBytesMax = this.options.number("max-recv-bytes");
    const dialTimeoutMs = this.options.number("dial-timeout");
    return {
      endpoints,
      followMembers,
      connect: io.connect,
      tls: renewedTls(
        () => this.#tls(),
        (problem) =>
          io.err(`Warning: cannot use the renewed TLS files, so the previous ones stay in use: ${problem}\n`),
      ),
      timeoutMs,
      dialTimeoutMs,
      keepaliveTimeMs: this.options.number("keepalive-time"),
      keepaliveTimeoutMs: this.options.number("keepalive-timeout"),
      ...(requestBytesMax > 0 ? { requestBytesMax } : {}),
      ...(responseBytesMax > 0 ? { responseBytesMax } : {}),
      user: this.#user(),
      nowMs: () => io.nowMs(),
      pause: (ms, signal) => io.sleep(ms, signal),
    };
  }

  /** The user of `--user`. Undefined for requests without authentication. */
  #user(): CallerOptions["user"] {
    const user = this.options.string("user");
    if (user === "") return undefined;
    const colon = user.indexOf(":");
    const name = colon < 0 ? user : user.slice(0, colon);
    const password = colon < 0 ? this.options.string("password") : user.slice(colon + 1);
    if (password !== "") return { name, password };
    throw new CommandError(Exit.badArgs, "--user has no password; use --user=name:password or --password");
  }

  /** Opens a client of `endpoints`. It is closed together with this context. */
  client(endpoints: readonly string[] = this.endpoints): Promise<Client> {
    return this.#client(this.#callerOptions(endpoints, false));
  }

  /** Opens a client for a command that may run for days. It also uses members that are added meanwhile. */
  lastingClient(): Promise<Client> {
    return this.#client(this.#callerOptions(this.endpoints, true));
  }

  async #client(options: CallerOptions): Promise<Client> {
    let client: Client;
    try {
      client = new Client(options);
    } catch (error) {
      throw toCommandError(error);
    }
    this.#open.push(client);
    try {
      await client.logIn();
    } catch (error) {
      throw toCommandError(error, Exit.badConnection);
    }
    return client;
  }

  /** Waits for a call and converts its error to a `CommandError`. */
  async ask<T>(call: Promise<T>): Promise<T> {
    try {
      return await call;
    } catch (error) {
      throw toCommandError(error);
    }
  }

  /** Makes the commands in an explanation fit the flags and variables of this invocation. */
  adapt(explanation: string): string {
    return adaptAdvice(explanation, this.options, this.io.variables);
  }

  /** Prints the explanation of an error that does not end the command. Each text is printed once. */
  explain(explanation: string | undefined): void {
    if (explanation === undefined || this.#explained.has(explanation)) return;
    this.#explained.add(explanation);
    this.io.err(`${this.adapt(explanation)}\n`);
  }

  async close(): Promise<void> {
    await Promise.all(this.#open.splice(0).map((client) => client.close()));
  }
}
