/**
 * Decides whether the addresses that members advertise lead this machine to their store.
 *
 * Suppose that m1 runs in a container, advertises 127.0.0.1:2379, and is published at port 12379. The host has its own
 * store at 127.0.0.1:2379. Stores with equal flags have equal cluster and member IDs, so that *twin* passes each check of
 * an ID. A client that moved there would write to the wrong store.
 *
 * So advertised addresses count at once only if the answering member advertises the address that was called. Otherwise a
 * port mapping or a balancer is in between, and the client asks that member at both addresses. One process never goes
 * back, so its answer at the advertised address must lie between two answers at the called one.
 */
import type { Member, StatusResponse } from "@quorate/api";
import { isLoopbackUrl, type MemberId, noMember } from "@quorate/base";
import { type Endpoint, parseAdvertised } from "./endpoint.ts";

/** What a member tells without a user. With authentication, etcd tells only the header, and the other fields are 0. @internal */
export type StoreState = Pick<StatusResponse, "header" | "raftIndex" | "leader">;

/** Returns undefined if the address does not answer. */
export type AskStore = (to: Endpoint) => Promise<StoreState | undefined>;

/** What answers at an advertised address. `other` is another cluster, and `unknown` is nothing, or another member. @internal */
export type StoreMatch = "same" | "twin" | "other" | "unknown";

/** `direct`: the advertised addresses lead to the store. `twin`: they lead to its twin. */
export type MemberRoute = "direct" | "twin" | "unknown";

/** @internal */
export type Advertiser = Pick<Member, "id" | "clientUrls">;

/** A balancer may send each call to another member. It gets this number of calls to reach one member again. */
const repeatsMax = 7;

const ownMachine: ReadonlySet<string> = new Set(["localhost", "127.0.0.1", "0.0.0.0"]);
const hostOf = ({ host }: Endpoint): string => (ownMachine.has(host) ? "localhost" : host.toLowerCase());

/** Tells whether an advertised URL names the address that was called. */
export function isCalledUrl(url: string, called: Endpoint): boolean {
  return parseAdvertised([url]).some((one) => one.port === called.port && hostOf(one) === hostOf(called));
}

export const advertisesCalled = (member: Advertiser | undefined, called: Endpoint): boolean =>
  member?.clientUrls.some((url) => isCalledUrl(url, called)) === true;

/** The numbers that only grow in one process. */
export const progressOf = ({ header, raftIndex }: StoreState): number[] => [
  header?.raftTerm ?? 0,
  header?.revision ?? 0,
  raftIndex,
];

/** Judges the answer `there`, which was given between two answers of the called address. @internal */
export function matchStores(
  before: StoreState,
  there: StoreState | undefined,
  after: StoreState | undefined,
): StoreMatch {
  const { clusterId = 0n, memberId } = before.header ?? {};
  // A proxy answers without an ID.
  if (there?.header === undefined || there.header.clusterId === 0n || clusterId === 0n) return "unknown";
  if (there.header.clusterId !== clusterId) return "other";
  if (there.header.memberId !== memberId || after === undefined || after.header?.memberId !== memberId)
    return "unknown";
  const [low, high] = [progressOf(before), progressOf(after)];
  const isOutside = (value: number, at: number): boolean => {
    const [from = 0, to = 0] = [low[at], high[at]];
    return value > 0 && from > 0 && from <= to && (value < from || value > to);
  };
  const isOneTerm = there.header.raftTerm === before.header?.raftTerm && low[0] === high[0];
  const hasTwoLeaders =
    isOneTerm && before.leader === after.leader && new Set([noMember, before.leader, there.leader]).size === 3;
  return hasTwoLeaders || progressOf(there).some(isOutside) ? "twin" : "same";
}

/** Asks each of `urls` whether it leads to the process that has answered `before` at `called`. */
export async function matchUrls(
  ask: AskStore,
  called: Endpoint,
  before: StoreState,
  urls: readonly string[],
): Promise<Map<string, StoreMatch>> {
  const others = parseAdvertised(urls.filter((url) => !isCalledUrl(url, called)));
  const answers = await Promise.all(others.map(ask));
  const memberId = before.header?.memberId;
  let after: StoreState | undefined;
  if (answers.some((there) => there?.header?.memberId === memberId)) {
    after = await ask(called);
    for (let repeats = 0; after !== undefined && after.header?.memberId !== memberId && repeats < repeatsMax; repeats++)
      after = await ask(called);
  }
  return new Map(others.map(({ text }, at) => [text, matchStores(before, answers[at], after)]));
}

/** Finds the route to the members from the member that has answered `before` at `called`. */
export async function findRoute(
  ask: AskStore,
  called: Endpoint,
  before: StoreState,
  members: readonly Advertiser[],
): Promise<MemberRoute> {
  const answering = members.find(({ id }) => id === before.header?.memberId);
  if (advertisesCalled(answering, called)) return "direct";
  if (answering === undefined || members.length === 1) return "unknown";
  const matches = new Set((await matchUrls(ask, called, before, answering.clientUrls)).values());
  if (matches.has("twin")) return "twin";
  return matches.has("same") ? "direct" : "unknown";
}

/** The call that has told the members. */
export interface ListOrigin {
  readonly called: Endpoint;
  readonly answering: MemberId | undefined;
  readonly route: MemberRoute;
}

/**
 * Returns the client URLs of a member that this machine may use.
 *
 * A store of one member is reached only at the called address, because two new stores have equal states too. On an
 * unknown route, the likely twins are at the addresses of the answering member, and on this machine.
 */
export function usableUrls(
  { id, clientUrls }: Advertiser,
  memberCount: number,
  { called, answering, route }: ListOrigin,
): readonly string[] {
  if (route === "twin") return [];
  if (id === answering && (memberCount === 1 || route === "unknown"))
    return clientUrls.filter((url) => isCalledUrl(url, called));
  return route === "direct" ? clientUrls : clientUrls.filter((url) => !isLoopbackUrl(url));
}
