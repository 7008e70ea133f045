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
    const askHttp = (ms: number): Promise<[HttpProbeResult, HttpProbeResult, HttpProbeResult | undefined]> =>
      Promise.all([
        getText(endpoint, "/metrics", this.tls, ms),
        getText(endpoint, "/debug/vars", this.tls, ms),
        endpoint.tls ? getText(endpoint, "/version", unverified, ms) : undefined,
      ]);
    const { ms, first, told, late } = await this.#paced(endpoint.text, async (ms) => {
      const [first, told] = await Promise.all([
        askHttp(ms),
        this.#send(endpoint, MaintenanceMethods.status, emptyBytes, false, ms),
      ]);
      return { ms, first, told, late: first[0].late ?? (isLate(told) ? timedOut(ms, true) : undefined) };
    });
    let answer = told;
    let { header } = decoded(answer, decodeStatusResponse) ?? {};
    let isTrusted = this.#trusts(header?.clusterId, clusterId);
    if (needsRights(answer)) {
      // An empty transaction needs no user. A learner refuses it, and has no other way to show its cluster.
      const empty = await this.#send(endpoint, KVMethods.txn, emptyBytes, false, ms);
      header = decoded(empty, decodeTxnResponse)?.header;
      const isLearner = !empty.ok && codeOfMessage(empty.message) === "notSupportedForLearner";
      isTrusted = (isLearner && clusterId !== 0n) || this.#trusts(header?.clusterId, clusterId);
      answer = await this.#ask(endpoint, isTrusted, MaintenanceMethods.status, emptyBytes, ms);
    }
    const status = decoded(answer, decodeStatusResponse);
    const isDenied = needsRights(answer);
    const read = encodeRangeRequest({ key: utf8Encode("health"), countOnly: true });
    // Only a member with a leader can answer a read later.
    const isLed = status !== undefined && status.leader !== noMember;
    const askRead = async (grownMs: number) => {
      const readMs = Math.max(ms, grownMs);
      const outcome = await this.#ask(endpoint, isTrusted, KVMethods.range, read, readMs);
      return { outcome, late: isLed && isLate(outcome) ? timedOut(readMs, true) : undefined };
    };
    const [list, health, range] =
      status === undefined && !isDenied
        ? []
        : await Promise.all([
            this.#ask(endpoint, isTrusted, ClusterMethods.memberList, emptyBytes, ms),
            this.#ask(
              endpoint,
              isTrusted,
              MembershipMethods.status,
              encodeClusterStatusRequest({ checkConnections: true }),
              ms + 1000,
            ),
            isLed ? this.#paced(`read ${endpoint.text}`, askRead) : askRead(ms),
          ]);
    // The member may have started between the two kinds of questions.
    const [scrape, vars, handshake] = first[0].isRefused && answer.ok ? await askHttp(ms) : first;
    const metrics = scrape.body === undefined ? undefined : new Metrics(scrape.body);
    const named = isDenied ? parseHexId(metrics?.samples("etcd_server_id")[0]?.labels["server_id"] ?? "") : undefined;
    header = status?.header ?? header;
    const error = answer.ok
      ? status === undefined
        ? "it does not speak etcd's API"
        : ""
      : this.#errorOf(answer, scrape, ms);
    const wait = metrics?.samples("quorate_machine_waiting_info")[0]?.labels["reason"];
    const cluster = decoded(health, decodeClusterStatusResponse);
    // etcd asks for no login if the certificate is that of root. Quorate tells of its users in a metric.
    const mayBeRoot = cluster === undefined && endpoint.tls && range?.outcome.ok === true;
    return {
      endpoint,
      late,
      quorumDoubt: cluster?.quorumDoubt ?? (range?.late && `a read at ${endpoint.text}: ${range.late.why}`),
      error: wait === undefined ? error : `this machine waits for its cluster. ${wait}`,
      isDenied,
      id: header?.memberId ?? (named === undefined ? undefined : toMemberId(named)),
      clusterId: header?.clusterId,
      status,
      members: decoded(list, decodeMemberListResponse)?.members,
      health: cluster,
      canRead: range?.outcome.ok === true,
      isReadDenied: range !== undefined && needsRights(range.outcome),
      hasUsers: this.#login !== undefined || (mayBeRoot && (await this.#hasUsers(endpoint, ms))),
      metrics,
      args: argsIn(vars.body),
      certificate: handshake?.certificate,
      clockAheadMs: scrape.clockAheadMs,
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

  #errorOf({ status, message }: Extract<Outcome, { ok: false }>, http: HttpProbeResult, ms: number): string {
    if (status === Status.deadlineExceeded && connectionFaultOf(http.error) === "name") return http.error;
    return status === Status.deadlineExceeded ? timedOut(ms, true).why : callFailureOf(message).cause;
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
