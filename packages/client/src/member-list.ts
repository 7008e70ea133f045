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
import { type Endpoint, parseAdvertised } from "./endpoint.ts";
import { RouteCheck } from "./route-check.ts";
import { type ListOrigin, type StoreState, usableUrls } from "./same-store.ts";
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

/** Returns the client addresses of the voters or of the learners. @param known the addresses in use. */
function addressesIn(
  { members }: MemberListResponse,
  origin: ListOrigin,
  of: "voters" | "learners",
  known: readonly Endpoint[],
): Endpoint[] {
  const { called, route } = origin;
  // Behind a balancer, each list may come from another member.
  const isKnown = (url: string): boolean => route === "unknown" && known.some(({ text }) => text === url);
  const urls = members
    .filter(({ isLearner }) => isLearner === (of === "learners"))
    .flatMap((member) => [...usableUrls(member, members.length, origin), ...member.clientUrls.filter(isKnown)]);
  return parseAdvertised(urls).filter(
    // The loopback address of a remote member leads to this machine. A client with TLS must send nothing in the clear.
    (endpoint) => (isLocal(called) || !isLocal(endpoint)) && endpoint.tls === called.tls,
  );
}

const textsOf = (endpoints: readonly Endpoint[]): string[] => endpoints.map(({ text }) => text).sort();

/**
 * Learns the addresses of members. It asks for the member list from time to time, and again when an address fails.
 * A learnt address is used only after it has answered with the ID of the cluster, because another cluster may have
 * taken over the address of a removed member. `same-store.ts` has the rule for stores with equal IDs.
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
  readonly #routes: WeakMap<EndpointConnection, RouteCheck> = new WeakMap();
  /** Counts the lists, so that one whose route took long does not replace a newer one. */
  #listCount = 0;
  #usedList = 0;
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
      await this.#use(list, connection);
      return true;
    }
    return false;
  }

  async #use(list: MemberListResponse, connection: EndpointConnection): Promise<void> {
    const { endpoint: called } = connection;
    const number = (this.#listCount += 1);
    const check = this.#routes.getOrInsertComputed(
      connection,
      () => new RouteCheck(called, (to) => this.#stateAt(to, connection)),
    );
    const origin = { called, answering: list.header?.memberId, route: await check.routeTo(list) };
    if (number < this.#usedList) return;
    this.#usedList = number;
    const before = textsOf(this.#addresses);
    const known = [...this.#addresses, ...this.#learners];
    this.#addresses = addressesIn(list, origin, "voters", known);
    this.#learners = addressesIn(list, origin, "learners", known);
    this.#connections.keepLearnt(this.#addresses);
    const after = textsOf(this.#addresses);
    if (after.join() !== before.join()) this.#onChange?.(after);
  }

  /** Any other address than that of `open` gets a connection for this question alone. */
  async #stateAt(to: Endpoint, open: EndpointConnection): Promise<StoreState | undefined> {
    if (this.#closing.signal.aborted || to.tls !== open.endpoint.tls) return undefined;
    const connection = to === open.endpoint ? open : this.#connections.prepare(to);
    const facts = await askCluster(connection.transport, this.#closing.signal);
    if (connection !== open) connection.close().catch(() => undefined);
    return facts.ok ? facts.state : undefined;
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
