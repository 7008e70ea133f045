/**
 * The memory for the clients of a process. Six budgets draw from it, so that none is full while the others are empty.
 *
 * ```
 *                |◄─────── at most half ───────►|
 *  | connections |    watches    |  open calls  | incomplete requests |   requests   |   responses   |
 * ```
 *
 * The limit of a budget is what the others have left, and each leaves a small reserve for each other one. Watches and
 * open calls stay for a long time, so they get at most half. They get that half even while the last three have taken
 * it, because those give their memory back: requests end, and the server takes it from clients that stall.
 *
 * Connections stay too, but can take more than half. Those without a call give way to a smaller budget that is full.
 */
import { SharedMemoryBudget } from "./memory-budgets.ts";

/** Watches and open calls are small objects, for which the garbage collector needs half as much room again. */
const heapFactor = 1.5;
/** Open connections leave no garbage, whereas the other budgets need about twice their size in the process. */
const connectionFactor = 1 / 2;
/** Connections may keep this part of the pool while other budgets are full. */
const keptConnectionsPart = 1 / 10;
/** A cache keeps this part of its budget next to any number of connections. */
const keptCachePart = 1 / 4;
/** The size of a list is known only at its end, and requests cannot wait for memory. So reads leave them some. */
const responsesPart = 3 / 4;
/** One response may have any size, and stays until its client has read it. So responses count at most this against requests. */
const responsesClaimPart = 1 / 2;
/** A connection can always open a few calls, and so it gets a few watches too. They need less memory than it does. */
const fewWatchesBytes = 16 * 1024;

export class MemoryPool {
  readonly bytesMax: number;
  /** Each budget can use this much, even if the other budgets have taken the rest of the pool. */
  readonly reserveBytes: number;
  /** Extra room in `incompleteRequests` for messages that wait for a busy stream. Evicting them would end its watches. */
  readonly waitingMessagesBytes: number;
  /** Sockets, their state of TLS, and buffered headers. */
  readonly connections: SharedMemoryBudget;
  /** Closes the oldest connection without a call. Returns false if there is none. */
  closeIdleConnection: () => boolean = () => false;
  readonly watches: SharedMemoryBudget;
  /** Calls and their headers, also cancelled ones whose work still waits. */
  readonly openCalls: SharedMemoryBudget;
  /** Requests that have not arrived completely. */
  readonly incompleteRequests: SharedMemoryBudget;
  /** Requests whose handlers run. */
  readonly requests: SharedMemoryBudget;
  /** Responses that are being built, or that clients have not read. */
  readonly responses: SharedMemoryBudget;
  #refusedAtBytes = Number.POSITIVE_INFINITY;

  /** @param requestBytesMax the size of the largest request. There is always room for one, and for others next to it. */
  constructor(bytesMax: number, requestBytesMax = 0) {
    this.bytesMax = bytesMax;
    this.reserveBytes = Math.floor(bytesMax / 20);
    this.waitingMessagesBytes = 2 * this.reserveBytes;
    const ofRequests = (left: () => number): SharedMemoryBudget =>
      new SharedMemoryBudget(
        () => Math.max(left(), 2 * requestBytesMax),
        () => (this.#refusedAtBytes = this.incompleteRequests.bytes + this.requests.bytes),
      );
    this.watches = new SharedMemoryBudget(() => this.#lastingBytesMax(this.openCalls));
    this.watches.ownBytes = fewWatchesBytes;
    this.openCalls = new SharedMemoryBudget(() => this.#lastingBytesMax(this.watches));
    this.incompleteRequests = ofRequests(() => this.#requestsBytesMax(this.requests));
    this.requests = ofRequests(() => this.#requestsBytesMax(this.incompleteRequests));
    this.responses = new SharedMemoryBudget(() =>
      this.#passingBytesMax(this.#claimOf(this.incompleteRequests) + this.#claimOf(this.requests), responsesPart),
    );
    this.connections = new SharedMemoryBudget(() => {
      const left = this.#settledBytesMax - this.#lastingClaim;
      return Math.floor(Math.max(left, 2 * this.reserveBytes) / connectionFactor);
    });
    for (const budget of [this.watches, this.openCalls, this.incompleteRequests, this.requests, this.responses])
      budget.reclaim = () =>
        this.#connectionsClaim > Math.max(budget.bytes, bytesMax * keptConnectionsPart) && this.closeIdleConnection();
  }

  /** What connections, watches and open calls may claim together. */
  get #settledBytesMax(): number {
    return this.bytesMax - 3 * this.reserveBytes;
  }

  get #connectionsClaim(): number {
    return Math.ceil(this.connections.bytes * connectionFactor);
  }

  get #lastingClaim(): number {
    return this.#claimOf(this.watches, heapFactor) + this.#claimOf(this.openCalls, heapFactor);
  }

  #lastingBytesMax(other: SharedMemoryBudget): number {
    // A reserve stays for new connections, so that leaked watches do not lock clients out.
    const left = (this.#settledBytesMax - this.#connectionsClaim - this.reserveBytes) / heapFactor;
    return Math.max(Math.floor(Math.min(this.bytesMax / 2, left)) - this.#claimOf(other), this.reserveBytes);
  }

  #requestsBytesMax(other: SharedMemoryBudget): number {
    const responseBytes = Math.min(this.#claimOf(this.responses), this.bytesMax * responsesClaimPart);
    return this.#passingBytesMax(this.#claimOf(other) + responseBytes);
  }

  #passingBytesMax(othersBytes: number, part = 1): number {
    const left = this.bytesMax - this.#connectionsClaim - this.#lastingClaim - othersBytes;
    return Math.max(Math.floor(left * part), this.reserveBytes);
  }

  #claimOf({ bytes }: SharedMemoryBudget, factor = 1): number {
    return Math.max(Math.ceil(bytes * factor), this.reserveBytes);
  }

  /**
   * Returns how much a cache outside the pool may keep now. The pool counts only half of the connections, so a crowd needs
   * memory from elsewhere. The cache gives up what they hold beyond half the size of the pool.
   */
  cacheBytesMax(ownBytes: number): number {
    const excess = Math.max(0, this.connections.bytes - this.bytesMax / 2);
    return Math.floor(Math.max(ownBytes - excess, ownBytes * keptCachePart));
  }

  /** Returns how much all requests held when one was last refused. Infinity if none was since the previous call. */
  takeRefusal(): number {
    const bytes = this.#refusedAtBytes;
    this.#refusedAtBytes = Number.POSITIVE_INFINITY;
    return bytes;
  }

  /** The budgets, by their names in the metrics and in the log. */
  get budgets(): Readonly<Record<string, SharedMemoryBudget>> {
    const { watches, openCalls, incompleteRequests, requests, responses, connections } = this;
    return {
      incomplete_requests: incompleteRequests,
      requests,
      open_calls: openCalls,
      responses,
      watches,
      connections,
    };
  }
}
