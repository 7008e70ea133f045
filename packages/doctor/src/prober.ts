/**
 * Asks single addresses what they know. Each question has one attempt in an observation, and a longer deadline in the next observation if
 * it was late. It needs no quorum unless it says so.
 */
import type { X509Certificate } from "node:crypto";
import {
  AuthMethods,
  ClusterMethods,
  type ClusterStatusResponse,
  connectionFaultOf,
  decodeAuthStatusResponse,
  decodeClusterStatusResponse,
  decodeHashKVResponse,
  decodeMemberListResponse,
  decodeStatusResponse,
  decodeTxnResponse,
  encodeClusterStatusRequest,
  encodeHashKVRequest,
  encodeRangeRequest,
  type HashKVResponse,
  KVMethods,
  MaintenanceMethods,
  type Member,
  MembershipMethods,
  Status,
  type StatusResponse,
} from "@quorate/api";
import {
  answered,
  AdaptiveTimeouts,
  callFailureOf,
  type Deadlines,
  emptyBytes,
  errorText,
  type MemberId,
  noMember,
  parseHexId,
  timedOut,
  toMemberId,
  type NoResponse,
  utf8Encode,
} from "@quorate/base";
import {
  Caller,
  type CallerOptions,
  codeOfMessage,
  type Endpoint,
  type Outcome,
  parseEndpoint,
  type TlsOptions,
} from "@quorate/client";
import type { FollowedCluster } from "./followed-cluster.ts";
import { getText, type HttpProbeResult } from "./http-probe.ts";
import { Metrics } from "./metrics.ts";
import { type PortTrust, readTrust } from "./trust-probe.ts";

/** What one client address has told. */
export interface EndpointView {
  readonly endpoint: Endpoint;
  /** Why it has told no status. Empty if it has. */
  readonly error: string;
  /** Set if its status or its metrics have not arrived within the deadline. */
  readonly late?: NoResponse | undefined;
  /** The missing answers, if they leave it unknown whether this member reaches a quorum. */
  readonly quorumDoubt?: string | undefined;
  /** The member runs, but tells its status only to a user with more rights. */
  readonly isDenied: boolean;
  readonly id: MemberId | undefined;
  readonly clusterId: bigint | undefined;
  readonly status: StatusResponse | undefined;
  /** Learners of etcd do not list the members. */
  readonly members: readonly Member[] | undefined;
  /** Only from Quorate. */
  readonly health: ClusterStatusResponse | undefined;
  /** A linearizable read has succeeded, so this member reaches a quorum. */
  readonly canRead: boolean;
  readonly isReadDenied: boolean;
  /** Authentication is known to be on. */
  readonly hasUsers?: boolean;
  readonly metrics: Metrics | undefined;
  /** The command line, without variables and configuration files. */
  readonly args: readonly string[];
  readonly certificate: X509Certificate | undefined;
  readonly clockAheadMs: HttpProbeResult["clockAheadMs"];
}

export const startOf = (view: EndpointView | undefined): number | undefined =>
  view?.metrics?.value("process_start_time_seconds");

/** What an address has told about itself. */
interface Identified extends Pick<EndpointView, "status" | "isDenied"> {
  /** The last answer to a request for the status. */
  readonly answer: Outcome;
  readonly header: StatusResponse["header"] | undefined;
  /** The address may get the user's token. */
  readonly isTrusted: boolean;
}

/** The outcome of a linearizable read. */
interface ReadCheck {
  readonly canRead: boolean;
  readonly isDenied: boolean;
  /** Set if the answer is late. */
  readonly doubt: string | undefined;
}

const unverified: TlsOptions = { insecureSkipVerify: true };

function decoded<Answer>(outcome: Outcome | undefined, decode: (bytes: Uint8Array) => Answer): Answer | undefined {
  try {
    return outcome?.ok === true ? decode(outcome.message) : undefined;
  } catch {
    return undefined; // Another program has this address.
  }
}

const needsRights = (outcome: Outcome): boolean =>
  !outcome.ok &&
  ["userEmpty", "permissionDenied", "invalidAuthToken", "authOldRevision"].includes(
    codeOfMessage(outcome.message) ?? "",
  );

const isLate = (outcome: Outcome | undefined): boolean =>
  outcome?.ok === false && outcome.status === Status.deadlineExceeded;

function argsIn(vars: string | undefined): string[] {
  try {
    const { cmdline } = JSON.parse(vars ?? "") as { cmdline?: unknown };
    return Array.isArray(cmdline) ? cmdline.map(String) : [];
  } catch {
    return [];
  }
}

/** A member that denies its status still shows its ID in a metric. */
function memberIdOf({ header, isDenied }: Identified, metrics: Metrics | undefined): MemberId | undefined {
  const named = isDenied ? parseHexId(metrics?.samples("etcd_server_id")[0]?.labels["server_id"] ?? "") : undefined;
  return header?.memberId ?? (named === undefined ? undefined : toMemberId(named));
}

function waitingTextIn(metrics: Metrics | undefined): string | undefined {
  const reason = metrics?.samples("quorate_machine_waiting_info")[0]?.labels["reason"];
  return reason === undefined ? undefined : `this machine waits for its cluster. ${reason}`;
}

function errorOf({ answer, status }: Identified, http: HttpProbeResult, ms: number): string {
  if (answer.ok) return status === undefined ? "it does not speak etcd's API" : "";
  if (!isLate(answer)) return callFailureOf(answer.message).cause;
  return connectionFaultOf(http.error) === "name" ? http.error : timedOut(ms, true).why;
}

export class EndpointProber {
  /** The addresses from the user. */
  readonly given: readonly Endpoint[];
  readonly tls: TlsOptions | undefined;
  /** Why the user could not log in. */
  loginError = "";
  /** If it is set, it names the cluster, and logs in. */
  followed: FollowedCluster | undefined;
  readonly #caller: Caller;
  readonly #timeouts: AdaptiveTimeouts;
  #login: Promise<void> | undefined;
  #isStale = false;

  constructor(options: CallerOptions, deadlines: Deadlines) {
    this.tls = options.tls;
    this.given = [...new Set(options.endpoints)].map((text) => parseEndpoint(text, options.tls !== undefined));
    this.#caller = new Caller({ ...options, followMembers: false, timeoutMs: deadlines.lastMs });
    this.#timeouts = new AdaptiveTimeouts(this.#caller, deadlines);
  }

  /** Returns the result also if it is late, because its other parts are evidence too. */
  #paced<T extends Pick<EndpointView, "late">>(question: string, send: (ms: number) => Promise<T>): Promise<T> {
    return new Promise((resolve, reject) => {
      const attempt = async (ms: number) => {
        const result = await send(ms);
        resolve(result);
        return result.late ?? answered(result);
      };
      this.#timeouts.call(question, attempt).catch(reject);
    });
  }

  #send(to: Endpoint, path: string, message: Uint8Array, hasToken: boolean, timeoutMs: number): Promise<Outcome> {
    const transport = this.#caller.keptForStatus(to);
    const options = {
      metadata: hasToken ? (this.followed ?? this.#caller).metadataWith([]) : [],
      timeoutMs,
      signal: this.#caller.closing,
    };
    return new Promise((resolve) => transport.unary(path, message, options, resolve));
  }

  /** A login needs a quorum, so it comes only after a member has asked for it. */
  async #ask(to: Endpoint, isTrusted: boolean, path: string, message: Uint8Array, timeoutMs: number): Promise<Outcome> {
    const anonymous = await this.#send(to, path, message, false, timeoutMs);
    if (!isTrusted || !needsRights(anonymous)) return anonymous;
    this.#login ??= (this.followed ?? this.#caller).logIn().then(
      () => void (this.loginError = ""),
      (error: unknown) => void (this.loginError = errorText(error)),
    );
    await this.#login;
    const outcome = await this.#send(to, path, message, true, timeoutMs);
    // The next observation gets a new token.
    if (
      !outcome.ok &&
      ["invalidAuthToken", "authOldRevision", "userEmpty"].includes(codeOfMessage(outcome.message) ?? "")
    )
      this.#isStale = true;
    return outcome;
  }

  /** Call this before each round of questions. */
  begin(): void {
    if (this.#isStale) this.#login = undefined;
    this.#isStale = false;
  }

  /** @param clusterId an address that the user has not given gets a token only if it belongs to this cluster. With 0, it gets none. */
  async view(endpoint: Endpoint, clusterId?: bigint): Promise<EndpointView> {
    const { ms, first, told, late } = await this.#paced(endpoint.text, async (ms) => {
      const [first, told] = await Promise.all([
        this.#askHttp(endpoint, ms),
        this.#send(endpoint, MaintenanceMethods.status, emptyBytes, false, ms),
      ]);
      return { ms, first, told, late: first[0].late ?? (isLate(told) ? timedOut(ms, true) : undefined) };
    });
    const known = await this.#identify(endpoint, told, clusterId, ms);
    const { answer, status, isDenied } = known;
    const { members, health, read } = await this.#askCluster(endpoint, known, ms);
    // The member may have started between the two kinds of questions.
    const [scrape, vars, handshake] = first[0].isRefused && answer.ok ? await this.#askHttp(endpoint, ms) : first;
    const metrics = scrape.body === undefined ? undefined : new Metrics(scrape.body);
    // etcd asks for no login if the certificate is that of root. Quorate tells of its users in a metric.
    const mayBeRoot = health === undefined && endpoint.tls && read.canRead;
    return {
      endpoint,
      late,
      quorumDoubt: health?.quorumDoubt ?? read.doubt,
      error: waitingTextIn(metrics) ?? errorOf(known, scrape, ms),
      isDenied,
      id: memberIdOf(known, metrics),
      clusterId: known.header?.clusterId,
      status,
      members,
      health,
      canRead: read.canRead,
      isReadDenied: read.isDenied,
      hasUsers: this.#login !== undefined || (mayBeRoot && (await this.#hasUsers(endpoint, ms))),
      metrics,
      args: argsIn(vars.body),
      certificate: handshake?.certificate,
      clockAheadMs: scrape.clockAheadMs,
    };
  }

  #askHttp(endpoint: Endpoint, ms: number): Promise<[HttpProbeResult, HttpProbeResult, HttpProbeResult | undefined]> {
    return Promise.all([
      getText(endpoint, "/metrics", this.tls, ms),
      getText(endpoint, "/debug/vars", this.tls, ms),
      endpoint.tls ? getText(endpoint, "/version", unverified, ms) : undefined,
    ]);
  }

  /** @param told the answer to a request for the status without a token. If that is refused, this asks again as the user. */
  async #identify(endpoint: Endpoint, told: Outcome, clusterId: bigint | undefined, ms: number): Promise<Identified> {
    if (!needsRights(told)) {
      const status = decoded(told, decodeStatusResponse);
      const header = status?.header;
      return { answer: told, status, header, isDenied: false, isTrusted: this.#trusts(header?.clusterId, clusterId) };
    }
    // An empty transaction needs no user. A learner refuses it, and has no other way to show its cluster.
    const empty = await this.#send(endpoint, KVMethods.txn, emptyBytes, false, ms);
    const header = decoded(empty, decodeTxnResponse)?.header;
    const isLearner = !empty.ok && codeOfMessage(empty.message) === "notSupportedForLearner";
    const isTrusted = (isLearner && clusterId !== 0n) || this.#trusts(header?.clusterId, clusterId);
    const answer = await this.#ask(endpoint, isTrusted, MaintenanceMethods.status, emptyBytes, ms);
    const status = decoded(answer, decodeStatusResponse);
    return { answer, status, header: status?.header ?? header, isDenied: needsRights(answer), isTrusted };
  }

  /** Asks a member about its cluster. An address without a member gets no further calls. */
  async #askCluster(
    endpoint: Endpoint,
    known: Identified,
    ms: number,
  ): Promise<Pick<EndpointView, "members" | "health"> & { readonly read: ReadCheck }> {
    if (known.status === undefined && !known.isDenied)
      return { members: undefined, health: undefined, read: { canRead: false, isDenied: false, doubt: undefined } };
    const request = encodeClusterStatusRequest({ checkConnections: true });
    const [list, health, read] = await Promise.all([
      this.#ask(endpoint, known.isTrusted, ClusterMethods.memberList, emptyBytes, ms),
      this.#ask(endpoint, known.isTrusted, MembershipMethods.status, request, ms + 1000),
      this.#checkRead(endpoint, known, ms),
    ]);
    return {
      members: decoded(list, decodeMemberListResponse)?.members,
      health: decoded(health, decodeClusterStatusResponse),
      read,
    };
  }

  async #checkRead(endpoint: Endpoint, { status, isTrusted }: Identified, ms: number): Promise<ReadCheck> {
    const request = encodeRangeRequest({ key: utf8Encode("health"), countOnly: true });
    // Only a member with a leader can answer a read later.
    const isLed = status !== undefined && status.leader !== noMember;
    const ask = async (grownMs: number) => {
      const readMs = Math.max(ms, grownMs);
      const outcome = await this.#ask(endpoint, isTrusted, KVMethods.range, request, readMs);
      return { outcome, late: isLed && isLate(outcome) ? timedOut(readMs, true) : undefined };
    };
    const { outcome, late } = await (isLed ? this.#paced(`read ${endpoint.text}`, ask) : ask(ms));
    return {
      canRead: outcome.ok,
      isDenied: needsRights(outcome),
      doubt: late && `a read at ${endpoint.text}: ${late.why}`,
    };
  }

  /** A given address is trusted unless it shows another cluster than the followed one. A proxy shows none. */
  #trusts(shown: bigint | undefined, required: bigint | undefined): boolean {
    if (required !== undefined) return required !== 0n && shown === required;
    return shown === undefined || shown === 0n || shown === (this.followed?.clusterId ?? shown);
  }

  async #hasUsers(endpoint: Endpoint, timeoutMs: number): Promise<boolean> {
    const outcome = await this.#send(endpoint, AuthMethods.authStatus, emptyBytes, false, timeoutMs);
    return decoded(outcome, decodeAuthStatusResponse)?.enabled === true;
  }

  /** Tells whether something answers at a URL, and with which certificate. Sends no credentials. */
  knock(endpoint: Endpoint): Promise<HttpProbeResult> {
    return this.#paced(endpoint.text, (ms) => getText(endpoint, "/version", unverified, ms));
  }

  /** Tells which CAs a peer port with TLS trusts. Ask only a port that has answered. */
  trust(endpoint: Endpoint): Promise<PortTrust | undefined> {
    return readTrust(endpoint, this.#timeouts.deadlines.lastMs);
  }

  /** The member reads its whole database for this. */
  async hash({ endpoint }: EndpointView, revision: number, timeoutMs: number): Promise<HashKVResponse | undefined> {
    return decoded(
      await this.#ask(endpoint, true, MaintenanceMethods.hashKV, encodeHashKVRequest({ revision }), timeoutMs),
      decodeHashKVResponse,
    );
  }

  /** Does not wait for the connections, because a paused member never closes its side. */
  async close(): Promise<void> {
    this.#caller.close().catch(() => undefined);
  }
}
