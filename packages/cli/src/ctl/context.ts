import { KvError, Status } from "@quorate/api";
import { AbortError, statusNames } from "@quorate/base";
import {
  Caller,
  type CallerOptions,
  Client,
  ClientError,
  EndpointError,
  type TlsOptions,
  type User,
} from "@quorate/client";
import { CommandError, Exit, type Io } from "../io.ts";
import { makePrinter, type Printer } from "../print/printer.ts";
import type { WithOptions } from "../tool.ts";
import { adaptAdvice } from "./advice.ts";
import { withoutForeignUrls } from "./foreign-advice.ts";
import { openTls, readUser, tlsFileFlags, type FlagPrefix } from "./credentials.ts";
import type { CtlOptions } from "./global-options.ts";
import { KeyHint } from "./key-hint.ts";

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
  readonly options: CtlOptions;
  readonly args: readonly string[];
  /** The endpoints from the command line, from DNS or from the peers. They are final when the command runs. */
  endpoints: readonly string[];
  readonly #open: { close(): Promise<void> }[] = [];
  /** Caches the users, so that the tool asks for each password only once. */
  readonly #users: Partial<Record<FlagPrefix, Promise<User | undefined>>> = {};
  readonly #tls: Partial<Record<FlagPrefix, Promise<TlsOptions | undefined>>> = {};
  readonly #explained: Set<string> = new Set();
  readonly #keyHint: KeyHint;

  constructor(io: Io, options: CtlOptions, args: readonly string[], endpoints: readonly string[] = options.endpoints) {
    this.endpoints = endpoints;
    this.io = io;
    this.options = options;
    this.args = args;
    this.#keyHint = new KeyHint(io);
  }

  /** The arguments before `--`, and the command after it. `command` is undefined without `--`. */
  get program(): { readonly words: readonly string[]; readonly command: readonly string[] | undefined } {
    const cut = this.options.wordsBeforeDashes;
    if (cut === undefined) return { words: this.args, command: undefined };
    return { words: this.args.slice(0, cut), command: this.args.slice(cut) };
  }

  get timeoutMs(): number {
    return this.options.commandTimeout;
  }

  /**
   * Returns the printer for `--write-out`. Call it before any request. @throws CommandError if the format is unknown.
   */
  printer(valueOnly = false): Printer {
    const form = this.options.writeOut;
    const printer = makePrinter(form, this.io, this.options.hex, valueOnly);
    if (printer === undefined) throw new CommandError(Exit.badFeature, "unsupported output format");
    return printer;
  }

  async #callerOptions(
    endpoints: readonly string[],
    followMembers: boolean,
    flagPrefix: FlagPrefix,
  ): Promise<CallerOptions> {
    if (endpoints.length === 0) throw new CommandError(Exit.badConnection, "etcdclient: no available endpoints");
    const { io, timeoutMs } = this;
    const token = flagPrefix === "" ? this.options.authJwtToken : "";
    const requestBytesMax = this.options.maxRequestBytes;
    const responseBytesMax = this.options.maxRecvBytes;
    const mayLackKey = flagPrefix === "" && this.options.firstGiven(...tlsFileFlags) === undefined;
    return {
      endpoints,
      followMembers,
      connect: mayLackKey ? this.#keyHint.observedConnect(timeoutMs) : io.connect,
      tls: await (this.#tls[flagPrefix] ??= openTls(io, this.options, flagPrefix)),
      timeoutMs,
      ...(this.options.given("dial-timeout") && { dialTimeoutMs: this.options.dialTimeout }),
      keepaliveTimeMs: this.options.keepaliveTime,
      keepaliveTimeoutMs: this.options.keepaliveTimeout,
      ...(requestBytesMax > 0 ? { requestBytesMax } : {}),
      ...(responseBytesMax > 0 ? { responseBytesMax } : {}),
      ...(token === ""
        ? { user: await (this.#users[flagPrefix] ??= readUser(io, this.options, flagPrefix)) }
        : { metadata: [["token", token]] }),
      nowMs: () => io.nowMs(),
      pause: (ms, signal) => io.sleep(ms, signal),
    };
  }

  /** Returns how this invocation connects. */
  callerOptions(): Promise<CallerOptions> {
    return this.#callerOptions(this.endpoints, false, "");
  }

  /** Closes a resource together with this context. */
  own<Resource extends { close(): Promise<void> }>(resource: Resource): Resource {
    this.#open.push(resource);
    return resource;
  }

  /** Opens a client of `endpoints`. It is closed together with this context. */
  async client(endpoints: readonly string[] = this.endpoints): Promise<Client> {
    return await this.#loggedIn(await this.#callerOptions(endpoints, false, ""));
  }

  /** Opens a client for a command that may run for days. It also uses members that are added meanwhile. */
  async lastingClient(
    endpoints: readonly string[] = this.endpoints,
    flagPrefix: FlagPrefix = "",
    overrides: Partial<CallerOptions> = {},
  ): Promise<Client> {
    return await this.#loggedIn({ ...(await this.#callerOptions(endpoints, true, flagPrefix)), ...overrides });
  }

  /** Opens a client that logs in only when a member requires it. A login needs a quorum. */
  async statusClient(): Promise<Client> {
    return this.#client(await this.#callerOptions(this.endpoints, false, ""));
  }

  /** Like `statusClient`, for code that makes its own calls. */
  async statusCaller(): Promise<Caller> {
    const options = await this.callerOptions();
    return this.#opened(() => new Caller(options));
  }

  #client(options: CallerOptions): Client {
    return this.#opened(() => new Client(options));
  }

  #opened<Resource extends { close(): Promise<void> }>(open: () => Resource): Resource {
    try {
      return this.own(open());
    } catch (error) {
      throw toCommandError(error);
    }
  }

  async #loggedIn(options: CallerOptions): Promise<Client> {
    const client = this.#client(options);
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

  /** Returns the explanation of the error that ends the command. */
  async finalExplanation(explanation: string | undefined): Promise<string | undefined> {
    const hint = this.#keyHint.take();
    const checked =
      explanation &&
      (await withoutForeignUrls(explanation, this.endpoints, () => this.callerOptions()).catch(() => explanation));
    const parts = [checked && this.adapt(checked), hint].filter((part) => part !== undefined);
    return parts.length === 0 ? undefined : parts.join("\n");
  }

  /** Prints the explanation of an error that does not end the command. Each text is printed once. */
  explain(explanation: string | undefined): void {
    if (explanation === undefined || this.#explained.has(explanation)) return;
    this.#explained.add(explanation);
    this.io.err(`${this.adapt(explanation)}\n`);
  }

  async close(): Promise<void> {
    this.#keyHint.printIfDue();
    await Promise.all(this.#open.splice(0).map((client) => client.close()));
  }
}

/** The context of a command that declares further flags. */
export type ContextWith<Declared> = WithOptions<Context, Declared>;
