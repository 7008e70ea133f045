/** Follows the members of the cluster, so that a client keeps working when all its first addresses are gone. */
import {
  ClusterMethods,
  decodeMemberListResponse,
  encodeMemberListRequest,
  type MemberListResponse,
} from "@quorate/api";
import { type ClusterId, findFastest, type Timer } from "@quorate/base";
import { askCluster } from "./cluster-guard.ts";
import type { EndpointConnection, EndpointConnections } from "./connections.ts";
import { type Endpoint, EndpointError, parseEndpoint } from "./endpoint.ts";
import type { Time } from "./time.ts";
import type { Fields } from "./transport.ts";

const noCluster = 0n as ClusterId;
/** Timeout of the requests in this file. */
const timeoutMs = 2000;
/** The list is read at this interval while the client is in use. */
const listIntervalMs = 2000;
/** The same for a client that is not in use. All members could be replaced before its next call. */
const idleIntervalMs = 10_000;
/**
 * Pause between two searches after lost connections. It doubles up to `idleIntervalMs` while the members are the same,
 * because some servers end each connection.
 */
const lossIntervalMs = 200;

const isLocal = ({ host, unix }: Endpoint): boolean => unix || /^(localhost$|127\.|0\.0\.0\.0$|::1?$)/i.test(host);

/** Returns the client addresses of the voters or of the learners. */
function addressesIn({ members }: MemberListResponse, from: Endpoint, of: "voters" | "learners"): Endpoint[] {
  const endpoints: Endpoint[] = [];
  for (const { isLearner, clientUrls } of members) {
    if (isLearner !== (of === "learners")) continue;
    for (const url of clientUrls) {
      try {
        const endpoint = parseEndpoint(url);
        // On this machine, that is another server. With default flags, it even has the same cluster ID.
        if (isLocal(endpoint) && !isLocal(from)) continue;
        // A client that was told to use TLS must not send its requests in the clear.
        if (!endpoint.unix && endpoint.tls === from.tls) endpoints.push(endpoint);
      } catch (error) {
        if (!(error instanceof EndpointError)) throw error;
      }
    }
  }
  return endpoints;
}

const textsOf = (endpoints: readonly Endpoint[]): string[] => endpoints.map(({ text }) => text).sort();

/**
 * Learns the addresses of members. It asks for the member list from time to time, and again when an address fails.
 * A learnt address is used only after it has answered with the ID of the cluster, because another cluster may have
 * taken over the address of a removed member.
 */
export class MemberDiscovery {
  readonly #connections: EndpointConnections;
  readonly #metadata: () => Fields;
  readonly #time: Time;
  readonly #onChange: ((addresses: readonly string[]) => void) | undefined;
  readonly #closing = new AbortController();
  /** Known from an address that the user gave. */
  #clusterId: ClusterId | undefined = undefined;
  #addresses: readonly Endpoint[] = [];
  /** Calls do not go there. But a learner may be the only voter by the time of the next list. */
  #learners: readonly Endpoint[] = [];
  #readAtMs = Number.NEGATIVE_INFINITY;
  #isReading = false;
  #timer: Timer | undefined;
  #lossTimer: Timer | undefined;
  #lossAtMs = Number.NEGATIVE_INFINITY;
  #lossPauseMs = lossIntervalMs;
  #searching: Promise<void> | undefined = undefined;

  constructor(
    connections: EndpointConnections,
    metadata: () => Fields,
    time: Time,
    onChange?: (addresses: readonly string[]) => void,
  ) {
    this.#connections = connections;
    this.#metadata = metadata;
    this.#time = time;
    this.#onChange = onChange;
  }

  /** The client addresses in the last list. */
  get addresses(): readonly Endpoint[] {
    return this.#addresses;
  }

  /** Tells whether the last list had several addresses. */
  get hasSeveral(): boolean {
    return this.#addresses.length + this.#learners.length > 1;
  }

  /** Tells whether a member has answered recently. Its list is read every two seconds while the client is in use. */
  isAnswering({ answeredAtMs }: EndpointConnection): boolean {
    return this.#time.nowMs() - answeredAtMs < 2 * listIntervalMs;
  }

  /** Called after a successful call. Reads the list in the background if it is old. */
  onAnswer(connection: EndpointConnection): void {
    const nowMs = this.#time.nowMs();
    connection.answeredAtMs = nowMs;
    const isOld = nowMs - this.#readAtMs >= listIntervalMs;
    // A running call can end after `close`.
    if (this.#isReading || !isOld || this.#closing.signal.aborted) return;
    this.#timer ??= this.#time.every(idleIntervalMs, () => this.#refresh(this.#connections.fromCurrent()));
    this.#refresh([connection]);
  }

  /**
   * Called when a member ends its connection. Perhaps all members are being replaced, one after the other. So the client
   * reads the member list while a member that it knows still runs.
   */
  onLost(): void {
    if (this.#lossTimer !== undefined || this.#closing.signal.aborted) return;
    const search = async (): Promise<void> => {
      const before = this.#connections.all;
      this.#lossAtMs = this.#time.nowMs();
      this.#lossTimer = undefined;
      // A search that runs already may have read an older list.
      await this.#searching;
      await this.search();
      const isSame = this.#connections.all === before;
      this.#lossPauseMs = isSame ? Math.min(this.#lossPauseMs * 2, idleIntervalMs) : lossIntervalMs;
    };
    const sinceMs = this.#time.nowMs() - this.#lossAtMs;
    if (sinceMs > 2 * idleIntervalMs) this.#lossPauseMs = lossIntervalMs;
    const waitMs = Math.max(0, this.#lossPauseMs - sinceMs);
    // oxlint-disable-next-line typescript/no-floating-promises -- a search never rejects
    this.#lossTimer = this.#time.later(waitMs, () => void search());
  }

  /** Reads the list in the background. */
  #refresh(connections: readonly EndpointConnection[]): void {
    if (this.#isReading || this.#closing.signal.aborted) return;
    this.#isReading = true;
    const finish = (): void => {
      this.#isReading = false;
    };
    this.#read(connections).then(finish, finish);
  }

  /** Looks for members that the client does not use yet. Never rejects. */
  search(): Promise<void> {
    if (this.#searching !== undefined) return this.#searching;
    const finish = (): void => {
      this.#searching = undefined;
      this.#connections.onSearched();
    };
    this.#searching = this.#search().then(finish, finish);
    return this.#searching;
  }

  async #search(): Promise<void> {
    await this.#addKnown();
    // A member that was added just now may know newer ones.
    if (!(await this.#read(this.#connections.fromCurrent())))
      await findFastest(this.#learners, (endpoint) => this.#readAtLearner(endpoint));
    await this.#addKnown();
  }

  async #readAtLearner(endpoint: Endpoint): Promise<boolean> {
    if (this.#closing.signal.aborted || this.#connections.has(endpoint)) return false;
    const connection = this.#connections.prepare(endpoint);
    const hasRead = (await this.#clusterIdAt(connection)) === this.#clusterId && (await this.#read([connection]));
    connection.close().catch(() => undefined);
    return hasRead;
  }

  /** Cancels the requests of this object. */
  close(): void {
    this.#timer?.cancel();
    this.#lossTimer?.cancel();
    this.#closing.abort();
  }

  /** Reads the list from the first of these connections that answers. Returns false if none does. */
  async #read(connections: readonly EndpointConnection[]): Promise<boolean> {
    this.#readAtMs = this.#time.nowMs();
    for (const connection of connections) {
      const list = await this.#listAt(connection);
      const clusterId = list?.header?.clusterId;
      // A proxy answers without an ID.
      if (list === undefined || clusterId === undefined || clusterId === noCluster) continue;
      connection.answeredAtMs = this.#time.nowMs();
      if (connection.isGiven) this.#clusterId = clusterId;
      if (clusterId !== this.#clusterId) continue;
      const before = textsOf(this.#addresses);
      this.#addresses = addressesIn(list, connection.endpoint, "voters");
      this.#learners = addressesIn(list, connection.endpoint, "learners");
      this.#connections.keepLearnt(this.#addresses);
      const after = textsOf(this.#addresses);
      if (after.join() !== before.join()) this.#onChange?.(after);
      return true;
    }
    return false;
  }

  /** Uses the addresses of the list that answer with the right cluster ID. */
  async #addKnown(): Promise<void> {
    if (this.#closing.signal.aborted) return;
    const unused = this.#addresses.filter((endpoint) => !this.#connections.has(endpoint));
    await Promise.all([
      ...unused.map((endpoint) => this.#addIfMember(this.#connections.prepare(endpoint))),
      ...this.#connections.all.filter(({ isDown }) => isDown).map((connection) => this.#useIfBack(connection)),
    ]);
  }

  async #useIfBack(connection: EndpointConnection): Promise<void> {
    if ((await this.#clusterIdAt(connection)) === this.#clusterId) this.#connections.onUp(connection);
  }

  async #addIfMember(connection: EndpointConnection): Promise<void> {
    const isMember = (await this.#clusterIdAt(connection)) === this.#clusterId;
    connection.answeredAtMs = this.#time.nowMs();
    if (isMember && !this.#closing.signal.aborted) this.#connections.add(connection);
    else await connection.close();
  }

  /** The address gets no credentials before it is known to be a member. */
  async #clusterIdAt({ transport }: EndpointConnection): Promise<bigint | undefined> {
    const facts = await askCluster(transport, this.#closing.signal);
    return facts.ok ? facts.id : undefined;
  }

  /** Returns undefined if the call fails. */
  #listAt({ transport }: EndpointConnection): Promise<MemberListResponse | undefined> {
    const options = { metadata: this.#metadata(), timeoutMs, signal: this.#closing.signal };
    return new Promise((resolve) => {
      transport.unary(ClusterMethods.memberList, encodeMemberListRequest({}), options, (outcome) => {
        try {
          resolve(outcome.ok ? decodeMemberListResponse(outcome.message) : undefined);
        } catch {
          // Not a server of etcd's API.
          resolve(undefined);
        }
      });
    });
  }
}
