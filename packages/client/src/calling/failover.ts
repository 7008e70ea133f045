/** Chooses the member for the next attempt. Starts with the first endpoint, and changes to the next one after a failure. */
import { type EndpointConnection, EndpointConnections } from "../connections.ts";
import { parseEndpoint } from "../endpoint.ts";
import { MemberDiscovery } from "../member-list.ts";
import { SilenceMonitor } from "../silence-monitor.ts";
import type { Time } from "../time.ts";
import type { CallOptions, Fields, Outcome, Transport } from "../transport.ts";
import { Contact } from "./contact.ts";
import { EndpointDialer } from "./dialer.ts";
import type { CallerOptions } from "./options.ts";

/** What the failover needs of its client. */
export interface FailoverOwner {
  readonly time: Time;
  readonly closing: AbortSignal;
  metadataWith(more: Fields): Fields;
}

/** The outcome of one attempt, and the connection that it came from. */
export interface CallAttempt {
  readonly connection: EndpointConnection;
  readonly outcome: Outcome;
}

export class Failover {
  readonly contact: Contact = new Contact();
  readonly dialer: EndpointDialer;
  readonly connections: EndpointConnections;
  readonly silence: SilenceMonitor;
  /** Undefined if the client does not follow the members. */
  readonly #members: MemberDiscovery | undefined;

  constructor(options: CallerOptions, owner: FailoverOwner) {
    const { time, closing } = owner;
    const given = options.endpoints.map((text) => parseEndpoint(text, options.tls !== undefined));
    this.dialer = new EndpointDialer(options, { time, closing, given, learnt: () => this.#members?.addresses ?? [] });
    this.connections = new EndpointConnections(given, (connection) => this.#connect(connection));
    if (options.followMembers !== false) {
      const { memberListMetadata = () => owner.metadataWith([]) } = options;
      this.#members = new MemberDiscovery(this.connections, memberListMetadata, time, options.onMembers);
    }
    this.silence = new SilenceMonitor(this.connections, {
      closing,
      time,
      hasOthers: () => this.connections.all.length > 1 || this.#members?.hasSeveral === true,
      search: () => void this.findMembers().catch(() => undefined),
    });
  }

  #connect(connection: EndpointConnection): Transport {
    return this.dialer.dial(connection.endpoint, {}, () => {
      this.onTrouble(connection);
      this.connections.leave(connection);
      this.#members?.onLost();
    });
  }

  /** @param mayMove if the member is silent, another one gets the call too. */
  attempt(
    to: EndpointConnection,
    path: string,
    message: Uint8Array,
    options: CallOptions,
    mayMove = false,
  ): Promise<CallAttempt> {
    return new Promise((resolve) =>
      this.silence.unary(to, path, message, options, mayMove, (outcome, connection) =>
        resolve({ connection, outcome }),
      ),
    );
  }

  /** Called after a successful call, and after each message of a stream. */
  onAnswer(connection: EndpointConnection): void {
    this.#members?.onAnswer(connection);
  }

  /** Called before the client leaves a connection. @param isLate only a deadline has passed, which may have been short. */
  onTrouble(connection: EndpointConnection, isLate = false): void {
    this.contact.report(isLate || connection !== this.connections.current ? "doubt" : "lost");
  }

  /** Tells whether a member has answered recently. Always false if the client does not follow the members. */
  isAnswering(connection: EndpointConnection): boolean {
    return this.#members?.isAnswering(connection) === true;
  }

  /** Lets the next call start at another address, and looks for new members. */
  leave(failed: EndpointConnection, isUnreachable = false): void {
    if (isUnreachable && !failed.isGiven) failed.isDown = true;
    this.connections.leave(failed);
    this.findMembers().catch(() => undefined);
  }

  /** Reads the member list, and adds the addresses of members that answer. */
  async findMembers(): Promise<void> {
    await this.#members?.search();
  }

  /** Waits for the running calls, and closes all connections. */
  close(): Promise<void> {
    this.#members?.close();
    this.silence.close();
    return this.connections.close();
  }
}
