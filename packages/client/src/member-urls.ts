/** The addresses at which a command reaches each member (see `same-store.ts`). */
import type { Member } from "@quorate/api";
import { isLoopbackUrl, type MemberId } from "@quorate/base";
import { Caller } from "./caller.ts";
import type { CallerOptions } from "./calling/options.ts";
import { askClusterWith } from "./cluster-guard.ts";
import { type Endpoint, parseAdvertised } from "./endpoint.ts";
import {
  type Advertiser,
  type AskStore,
  advertisesCalled,
  findRoute,
  isCalledUrl,
  matchUrls,
  type StoreState,
  usableUrls,
} from "./same-store.ts";
import { StatusCalls } from "./status-calls.ts";

const askerOf =
  (calls: StatusCalls, timeoutMs?: number): AskStore =>
  async (to) => {
    const options = { timeoutMs: timeoutMs ?? calls.probeMs, isAnonymous: true };
    const facts = await askClusterWith((path, message) => calls.send(to, path, message, options));
    return facts.ok ? facts.state : undefined;
  };

/**
 * Returns the members with only the client URLs that a client of `called` may use.
 *
 * @param answering the member at `called`, if it is known.
 */
export async function withUsableUrls<Row extends Advertiser>(
  calls: StatusCalls,
  called: Endpoint,
  members: readonly Row[],
  answering?: MemberId,
): Promise<Row[]> {
  const own = members.find(({ id }) => id === answering);
  const isDirect = advertisesCalled(own, called);
  const before = isDirect ? undefined : await askerOf(calls)(called);
  const found = before === undefined ? "unknown" : await findRoute(askerOf(calls), called, before, members);
  const origin = {
    called,
    answering: before?.header?.memberId ?? answering,
    route: isDirect ? "direct" : found,
  } as const;
  return members.map((member) => ({ ...member, clientUrls: [...usableUrls(member, members.length, origin)] }));
}

/** Runs `use` with the endpoint that answers first. Returns undefined if none does. */
async function atFirstEndpoint<Result>(
  options: CallerOptions,
  use: (calls: StatusCalls, called: Endpoint, before: StoreState) => Promise<Result>,
): Promise<Result | undefined> {
  const caller = new Caller({ ...options, followMembers: false });
  const calls = new StatusCalls(caller, {}, caller.nowMs() + caller.timeoutMs);
  try {
    const answers = calls.endpoints.map(async (called) => {
      const before = await askerOf(calls, calls.leftMs)(called);
      if (before === undefined) throw new Error(`${called.text} does not answer`);
      return { called, before };
    });
    const first = await Promise.any(answers).catch(() => undefined);
    return first && (await use(calls, first.called, first.before));
  } finally {
    calls.close();
    await caller.close();
  }
}

/** Returns the client URLs of these members that a client with `options` may use. @internal */
export async function findUsableUrls(options: CallerOptions, members: readonly Advertiser[]): Promise<Set<string>> {
  const usable = await atFirstEndpoint(options, (calls, called, { header }) =>
    withUsableUrls(calls, called, members, header?.memberId),
  );
  return new Set(usable?.flatMap(({ clientUrls }) => clientUrls));
}

/** Client URLs at which another store answers, and an endpoint that leads to the right one. @internal */
export interface ForeignUrls {
  readonly called: string;
  readonly urls: readonly string[];
}

/**
 * Finds the client URLs that are shown to lead to another store. A URL that does not answer is none of them, so that a
 * check of all members still fails there.
 *
 * @internal
 */
export async function findForeignUrls(
  options: CallerOptions,
  members: readonly Member[],
): Promise<ForeignUrls | undefined> {
  const given = parseAdvertised(options.endpoints);
  const isGiven = (url: string): boolean => given.some((called) => isCalledUrl(url, called));
  if (members.every(({ clientUrls }) => clientUrls.every(isGiven))) return undefined;
  return await atFirstEndpoint(options, async (calls, called, before) => {
    const own = members.find(({ id }) => id === before.header?.memberId);
    const loopback = members.flatMap(({ clientUrls }) => clientUrls.filter(isLoopbackUrl));
    const matches = await matchUrls(askerOf(calls), called, before, [...(own?.clientUrls ?? []), ...loopback]);
    // Two new stores with the default peer URL match in everything.
    const mayMatchTwin =
      members.length === 1 && own?.peerUrls.every(isLoopbackUrl) === true && !advertisesCalled(own, called);
    const foreign = ["twin", "other", ...(mayMatchTwin ? ["same"] : [])];
    const urls = [...matches].flatMap(([url, match]) => (foreign.includes(match) ? url : []));
    return urls.length === 0 ? undefined : { called: called.text, urls };
  });
}
