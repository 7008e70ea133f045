/** The facts of a healthy cluster, and a prober that tells them. A test names only the facts that differ. */
import { X509Certificate } from "node:crypto";
import {
  type ClusterStatusResponse,
  type HashKVResponse,
  type LeaderLoss,
  type MemberHealth,
  newClusterStatusResponse,
  newMemberHealth,
  newStatusResponse,
} from "@quorate/api";
import { type Endpoint, parseEndpoint, type TlsOptions } from "@quorate/client";
import { onTestFinished, vi } from "vitest";
import { Diagnosis, type Examination } from "../diagnosis.ts";
import type { HttpProbeResult } from "../http-probe.ts";
import { Metrics } from "../metrics.ts";
import type { EndpointProber, EndpointView } from "../prober.ts";
import type { PortTrust } from "../trust-probe.ts";
import { selfSigned } from "./certificate.ts";

/** 1,893,456,000 seconds. */
export const nowMs: number = Date.UTC(2030, 0, 1);
export const dayMs: number = 24 * 3_600_000;

type Name = `m${number}`;

/** The member m1 has the ID a1, the client URL http://m1:2379 and the peer URL http://m1:2380. It is the leader. */
const healthyMember = (key: Name) => ({
  id: BigInt(`0xa${key.slice(1)}`),
  name: key as string,
  isQuorate: false,
  isLearner: false,
  clientUrls: [`http://${key}:2379`],
  peerUrls: [`http://${key}:2380`],
  /** The client addresses at which it really answers. */
  at: [`http://${key}:2379`],
  peerPort: "open" as "open" | "closed" | "silent" | "unresolved",
  /** The errors of its new connections, by the names or URLs of the others. Undefined if it tries none. */
  dials: undefined as Record<string, string> | undefined,
  /** The CA of its peer certificate, and those that it trusts. */
  issuer: "old",
  trusts: ["old"],
  /** The members that it lists. Undefined means all. */
  lists: undefined as Name[] | undefined,
  clusterId: 0xc1n,
  leader: 0xa1n,
  canRead: true,
  revision: 50,
  committed: 100,
  /** Undefined means `committed`. */
  applied: undefined as number | undefined,
  version: "3.6.1",
  dbSize: 2 ** 20,
  dbSizeInUse: 2 ** 20,
  dbSizeQuota: 0n,
  errors: [] as string[],
  hash: 7 as number | undefined,
  compactRevision: 0,
  ageSeconds: 3600,
  /** Samples in addition to the start time, by name and labels. */
  metrics: {} as Record<string, number>,
  args: [] as string[],
  certificateEndMs: undefined as number | undefined,
  peerCertificateEndMs: undefined as number | undefined,
  /** What the members of Quorate say about it. */
  choice: "",
  clusterKey: undefined as ClusterStatusResponse["clusterKey"],
  writeStall: "",
  leaderLosses: [] as LeaderLoss[],
  refusedClients: [] as ClusterStatusResponse["refusedClients"],
  expiringCertificates: [] as ClusterStatusResponse["expiringCertificates"],
  health: {} as Partial<MemberHealth>,
  /** Replaces parts of its answer. */
  view: {} as Partial<EndpointView>,
});

type Member = ReturnType<typeof healthyMember>;
export type MemberFacts = Partial<Member>;

export interface Facts {
  /** Default: 3. A member with a higher number runs too, but the others do not list it. */
  readonly size?: number;
  /** The endpoints from the user. Default: those of the listed members. */
  readonly given?: readonly string[];
  readonly all?: MemberFacts;
  readonly [name: Name]: MemberFacts;
  /** The running change of members, as Quorate tells it. */
  readonly operation?: string;
  /** What addresses without a member tell. */
  readonly strangers?: Readonly<Record<string, Partial<EndpointView>>>;
  readonly tls?: TlsOptions;
  readonly loginError?: string;
}

export const quorate: MemberFacts = { isQuorate: true };
export const down: MemberFacts = { at: [], peerPort: "closed" };
export const leaderless: MemberFacts = { leader: 0n, canRead: false };
export const neverStarted: MemberFacts = { ...down, name: "", clientUrls: [] };
/** It tells its ID and its members, but no status. */
export const denying: MemberFacts = {
  canRead: false,
  hash: undefined,
  view: { status: undefined, isDenied: true, isReadDenied: true, error: "user name is empty" },
};

export const urlsOf = (...names: Name[]): string[] => names.map((name) => `http://${name}:2379`);

export const certificateUntil = (endMs: number | undefined): X509Certificate | undefined =>
  endMs === undefined ? undefined : new X509Certificate(selfSigned(endMs).cert);

const refused = "connect ECONNREFUSED";

/** Answers from `facts`, which a test may replace between two observations. */
export class FakeProber {
  facts: Facts;
  /** The calls since `begin`. */
  calls: string[] = [];

  constructor(facts: Facts) {
    this.facts = facts;
  }

  get #names(): Name[] {
    return Array.from({ length: this.facts.size ?? 3 }, (_, at): Name => `m${at + 1}`);
  }

  #member(name: Name): Member {
    return { ...healthyMember(name), ...this.facts.all, ...this.facts[name] };
  }

  #find(matches: (member: Member) => boolean): Member | undefined {
    const named = Object.keys(this.facts).filter((key): key is Name => /^m\d+$/.test(key));
    return [...this.#names, ...named].map((name) => this.#member(name)).find(matches);
  }

  get given(): Endpoint[] {
    const names = this.#names.filter((name) => this.#member(name).clientUrls.length > 0);
    return (this.facts.given ?? urlsOf(...names)).map((text) => parseEndpoint(text));
  }

  get tls(): TlsOptions | undefined {
    return this.facts.tls;
  }

  get loginError(): string {
    return this.facts.loginError ?? "";
  }

  begin(): void {
    this.calls = [];
  }

  async view(endpoint: Endpoint, trustedClusterId?: bigint): Promise<EndpointView> {
    this.calls.push(`view ${endpoint.text} ${trustedClusterId?.toString(16) ?? "given"}`);
    const silent = { endpoint, error: refused, isDenied: false, canRead: false, isReadDenied: false, args: [] };
    const member = this.#find(({ at }) => at.includes(endpoint.text));
    if (member === undefined) return { ...silent, ...this.facts.strangers?.[endpoint.text] } as EndpointView;
    const { id, clusterId, revision, committed, applied = committed, leader, version, errors } = member;
    const listed = (member.lists ?? this.#names).map((name) => this.#member(name));
    const samples = { process_start_time_seconds: nowMs / 1000 - member.ageSeconds, ...member.metrics };
    const status = {
      ...newStatusResponse(),
      header: { clusterId, memberId: id, revision, raftTerm: 2 },
      raftIndex: committed,
      raftAppliedIndex: applied,
      leader,
      version,
      errors,
      dbSize: member.dbSize,
      dbSizeInUse: member.dbSizeInUse,
      dbSizeQuota: member.dbSizeQuota,
    };
    return {
      ...silent,
      error: "",
      id,
      clusterId,
      status,
      members: listed.map(({ id, name, peerUrls, clientUrls, isLearner }) => ({
        id,
        name,
        peerUrls,
        clientUrls,
        isLearner,
      })),
      health: member.isQuorate ? this.#healthOf(member, listed) : undefined,
      canRead: member.canRead,
      metrics: new Metrics(
        Object.entries(samples)
          .map((sample) => `${sample.join(" ")}\n`)
          .join(""),
      ),
      args: member.args,
      certificate: certificateUntil(member.certificateEndMs),
      ...member.view,
    } as EndpointView;
  }

  #healthOf(
    { leader, dials, choice, clusterKey, writeStall, leaderLosses, refusedClients, expiringCertificates }: Member,
    listed: readonly Member[],
  ): ClusterStatusResponse {
    const members = listed.map(({ id, name, peerUrls, clientUrls, isLearner, isQuorate, peerPort, health }) => ({
      ...newMemberHealth(),
      id,
      name,
      peerUrls,
      clientUrls,
      role: isLearner ? "learner" : "voter",
      state: peerPort === "closed" ? "unreachable" : "healthy",
      isForeign: !isQuorate,
      ...health,
    }));
    const { operation = "" } = this.facts;
    return {
      ...newClusterStatusResponse(),
      choice,
      clusterKey,
      writeStall,
      leaderLosses,
      refusedClients,
      expiringCertificates,
      leader,
      hasQuorum: leader !== 0n,
      members,
      operation,
      connections: listed.flatMap(({ name, peerUrls }) =>
        dials === undefined ? [] : peerUrls.map((peerUrl) => ({ peerUrl, error: dials[peerUrl] ?? dials[name] ?? "" })),
      ),
    } as ClusterStatusResponse;
  }

  async knock({ text }: Endpoint): Promise<HttpProbeResult> {
    const { peerPort = "closed", peerCertificateEndMs } = this.#find(({ peerUrls }) => peerUrls.includes(text)) ?? {};
    return {
      body: undefined,
      isAlive: peerPort === "open",
      isRefused: peerPort === "closed",
      certificate: certificateUntil(peerCertificateEndMs),
      error: { open: "", closed: refused, silent: "no answer", unresolved: "getaddrinfo ENOTFOUND" }[peerPort],
    };
  }

  async trust({ text }: Endpoint): Promise<PortTrust | undefined> {
    const member = this.#find(({ peerUrls, peerPort }) => peerUrls.includes(text) && peerPort === "open");
    return member && { chain: Buffer.from(member.issuer), cas: member.trusts.map((name) => Buffer.from(name)) };
  }

  async hash({ endpoint }: EndpointView, revision: number, timeoutMs: number): Promise<HashKVResponse | undefined> {
    this.calls.push(`hash ${endpoint.text} at ${revision} within ${timeoutMs}`);
    const { hash, compactRevision = 0 } = this.#find(({ at }) => at.includes(endpoint.text)) ?? {};
    return hash === undefined ? undefined : { header: undefined, hash, compactRevision, hashRevision: revision };
  }
}

/** Its commands start with `ctl(m1,m2)`. The clock stands at `nowMs` until the test ends. */
export function diagnosisWith(prober: FakeProber): Diagnosis {
  vi.setSystemTime(nowMs);
  onTestFinished(() => void vi.useRealTimers());
  const start = (endpoints: readonly string[]): string => `ctl(${endpoints.join().replaceAll(/http:\/\/|:2379/g, "")})`;
  return new Diagnosis(prober as unknown as EndpointProber, start);
}

/** Takes one observation for each of the facts, or three observations at facts that last. Returns the last examination. */
export async function examined(facts: Facts | readonly Facts[]): Promise<Examination> {
  const [first = {}, ...later] = "length" in facts ? facts : [facts, facts, facts];
  const prober = new FakeProber(first);
  const diagnosis = diagnosisWith(prober);
  let last = await diagnosis.next(1000);
  for (prober.facts of later) last = await diagnosis.next(1000);
  return last;
}
