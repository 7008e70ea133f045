/** Asks single addresses what they know. Each question has one attempt, and needs no quorum unless it says so. */
import type { X509Certificate } from "node:crypto";
import {
  ClusterMethods,
  type ClusterStatusResponse,
  connectionFaultOf,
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
import { emptyBytes, errorText, type MemberId, parseHexId, toMemberId, utf8Encode } from "@quorate/base";
import {
  Caller,
  type CallerOptions,
  codeOfMessage,
  type Endpoint,
  type Outcome,
  parseEndpoint,
  type TlsOptions,
  type Transport,
} from "@quorate/client";
import { getText, type HttpAnswer } from "./http-probe.ts";
import { Metrics } from "./metrics.ts";
import { type PortTrust, readTrust } from "./trust-probe.ts";

/** What one client address has told. */
export interface View {
  readonly endpoint: Endpoint;
  /** Why it has told no status. Empty if it has. */
  readonly error: string;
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
  readonly metrics: Metrics | undefined;
  /** The command line, without variables and configuration files. */
  readonly args: readonly string[];
  readonly certificate: X509Certificate | undefined;
  readonly clockAheadMs: HttpAnswer["clockAheadMs"];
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

function argsIn(vars: string | undefined): string[] {
  try {
    const { cmdline } = JSON.parse(vars ?? "") as { cmdline?: unknown };
    return Array.isArray(cmdline) ? cmdline.map(String) : [];
  } catch {
    return [];
  }
}

/** Leaves out the framing of gRPC. */
const causeOf = (message: string): string => /Error while dialing: (.*)"$/s.exec(message)?.[1] ?? message;

export class Prober {
  /** The addresses from the user. */
  readonly given: readonly Endpoint[];
  readonly tls: TlsOptions | undefined;
  /** Why the user could not log in. */
  loginError = "";
  readonly #caller: Caller;
  readonly #timeoutMs: number;
  readonly #transports: Map<string, Transport> = new Map();
  #login: Promise<void> | undefined;
  #isStale = false;

  /** @param timeoutMs of each question. */
  constructor(options: CallerOptions, timeoutMs: number) {
    this.tls = options.tls;
    this.given = [...new Set(options.endpoints)].map((text) => parseEndpoint(text, options.tls !== undefined));
    this.#caller = new Caller({ ...options, followMembers: false, timeoutMs });
    this.#timeoutMs = timeoutMs;
  }

  #send(
    to: Endpoint,
    path: string,
    message: Uint8Array,
    hasToken: boolean,
    timeoutMs = this.#timeoutMs,
  ): Promise<Outcome> {
    const transport = this.#transports.get(to.text) ?? this.#caller.connectForStatus(to);
    this.#transports.set(to.text, transport);
    const options = {
      metadata: hasToken ? this.#caller.metadataWith([]) : [],
      timeoutMs,
      signal: this.#caller.closing,
    };
    return new Promise((resolve) => transport.unary(path, message, options, resolve));
  }

  /** A login needs a quorum, so it comes only after a member has asked for it. */
  async #ask(
    to: Endpoint,
    isTrusted: boolean,
    path: string,
    message: Uint8Array = emptyBytes,
    timeoutMs?: number,
  ): Promise<Outcome> {
    const anonymous = await this.#send(to, path, message, false, timeoutMs);
    if (!isTrusted || !needsRights(anonymous)) return anonymous;
    this.#login ??= this.#caller.logIn().then(
      () => void (this.loginError = ""),
      (error: unknown) => void (this.loginError = errorText(error)),
    );
    await this.#login;
    const outcome = await this.#send(to, path, message, true, timeoutMs);
    // The next look gets a new token.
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

  /** @param clusterId an address that the user has not given gets a token only if it belongs to this cluster. */
  async view(endpoint: Endpoint, clusterId?: bigint): Promise<View> {
    const askHttp = (): Promise<[HttpAnswer, HttpAnswer, HttpAnswer | undefined]> =>
      Promise.all([
        getText(endpoint, "/metrics", this.tls, this.#timeoutMs),
        getText(endpoint, "/debug/vars", this.tls, this.#timeoutMs),
        endpoint.tls ? this.knock(endpoint) : undefined,
      ]);
    const http = askHttp();
    let answer = await this.#send(endpoint, MaintenanceMethods.status, emptyBytes, false);
    let { header } = decoded(answer, decodeStatusResponse) ?? {};
    let isTrusted = clusterId === undefined || header?.clusterId === clusterId;
    if (needsRights(answer)) {
      // An empty transaction needs no user. A learner refuses it, and has no other way to show its cluster.
      const empty = await this.#send(endpoint, KVMethods.txn, emptyBytes, false);
      header = decoded(empty, decodeTxnResponse)?.header;
      isTrusted ||= empty.ok
        ? header?.clusterId === clusterId
        : codeOfMessage(empty.message) === "notSupportedForLearner";
      answer = await this.#ask(endpoint, isTrusted, MaintenanceMethods.status);
    }
    const status = decoded(answer, decodeStatusResponse);
    const isDenied = needsRights(answer);
    const read = encodeRangeRequest({ key: utf8Encode("health"), countOnly: true });
    const [list, health, range] =
      status === undefined && !isDenied
        ? []
        : await Promise.all([
            this.#ask(endpoint, isTrusted, ClusterMethods.memberList),
            this.#ask(
              endpoint,
              isTrusted,
              MembershipMethods.status,
              encodeClusterStatusRequest({ checkConnections: true }),
              this.#timeoutMs + 1000,
            ),
            this.#ask(endpoint, isTrusted, KVMethods.range, read),
          ]);
    const first = await http;
    // The member may have started between the two kinds of questions.
    const [scrape, vars, handshake] = first[0].isRefused && answer.ok ? await askHttp() : first;
    const metrics = scrape.body === undefined ? undefined : new Metrics(scrape.body);
    const named = isDenied ? parseHexId(metrics?.samples("etcd_server_id")[0]?.labels["server_id"] ?? "") : undefined;
    header = status?.header ?? header;
    const error = answer.ok
      ? status === undefined
        ? "it does not speak etcd's API"
        : ""
      : this.#errorOf(answer, scrape);
    const wait = metrics?.samples("quorate_machine_waiting_info")[0]?.labels["reason"];
    return {
      endpoint,
      error: wait === undefined ? error : `this machine waits for its cluster. ${wait}`,
      isDenied,
      id: header?.memberId ?? (named === undefined ? undefined : toMemberId(named)),
      clusterId: header?.clusterId,
      status,
      members: decoded(list, decodeMemberListResponse)?.members,
      health: decoded(health, decodeClusterStatusResponse),
      canRead: range?.ok === true,
      isReadDenied: range !== undefined && needsRights(range),
      metrics,
      args: argsIn(vars.body),
      certificate: handshake?.certificate,
      clockAheadMs: scrape.clockAheadMs,
    };
  }

  #errorOf({ status, message }: Extract<Outcome, { ok: false }>, http: HttpAnswer): string {
    if (status === Status.deadlineExceeded && connectionFaultOf(http.error) === "name") return http.error;
    return status === Status.deadlineExceeded ? `no answer within ${this.#timeoutMs} ms` : causeOf(message);
  }

  /** Tells whether something answers at a URL, and with which certificate. Sends no credentials. */
  knock(endpoint: Endpoint): Promise<HttpAnswer> {
    return getText(endpoint, "/version", unverified, this.#timeoutMs);
  }

  /** Tells which authorities a peer port with TLS trusts. */
  trust(endpoint: Endpoint): Promise<PortTrust | undefined> {
    return readTrust(endpoint, this.#timeoutMs);
  }

  /** The member reads its whole database for this. */
  async hash({ endpoint }: View, revision: number, timeoutMs: number): Promise<HashKVResponse | undefined> {
    return decoded(
      await this.#ask(endpoint, true, MaintenanceMethods.hashKV, encodeHashKVRequest({ revision }), timeoutMs),
      decodeHashKVResponse,
    );
  }

  /** Does not wait for the connections, because a paused member never closes its side. */
  async close(): Promise<void> {
    this.#caller.close().catch(() => undefined);
    for (const transport of this.#transports.values()) transport.close().catch(() => undefined);
  }
}
