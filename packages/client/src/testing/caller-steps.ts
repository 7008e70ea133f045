/** Steps and scripted servers that the tests of `Caller` share. */
import {
  encodeMemberListResponse,
  encodeStatusResponse,
  encodeTxnResponse,
  newMember,
  newResponseHeader,
  encodeAuthenticateResponse,
} from "@quorate/api";
import { type MemberId, toClusterId, toMemberId } from "@quorate/base";
import { type Mock, vi } from "vitest";
import type { Caller } from "../caller.ts";
import type { CallerRequest } from "../calling/options.ts";
import type { Repeat } from "../repeating.ts";
import { answer, type TestNetwork } from "./test-network.ts";

export const path = "/test.T/Do";
export const method = "T/Do";
export const empty: Uint8Array = new Uint8Array(0);
export const user = { name: "u", password: "p" } as const;
export const call = (caller: Caller, repeat: Repeat = "read", request?: CallerRequest): Promise<Uint8Array> =>
  caller.call(path, empty, repeat, request);
export const hostsOf = (net: TestNetwork, name: string = method): string =>
  net
    .callsOf(name)
    .map(({ host }) => host)
    .join("");
export const timesOf = (net: TestNetwork, name: string = method): number[] => net.callsOf(name).map(({ atMs }) => atMs);

export function serveTokens(net: TestNetwork): void {
  let tokens = 0;
  net.on("Auth/Authenticate", () => answer(encodeAuthenticateResponse({ token: `t${++tokens}` })));
}

/** Starts servers of one cluster. All of them list the addresses in `urls`, which the test may change. */
export function serveCluster(net: TestNetwork, hosts: string, { id = 7, raftIndex = 100 } = {}): string[] {
  const idOf = (host: string): MemberId => toMemberId(BigInt(hosts.split(" ").indexOf(host) + 1 || 99));
  const urls = hosts.split(" ").map((host) => `http://${host}:2379`);
  net.serve(hosts, ({ method: name, host }) => {
    const header = { ...newResponseHeader(), clusterId: toClusterId(BigInt(id)), memberId: idOf(host), revision: 10 };
    const members = urls.map((url) => ({ ...newMember(), id: idOf(url.slice(7, -5)), clientUrls: [url] }));
    if (name === "Cluster/MemberList") return answer(encodeMemberListResponse({ header, members }));
    return answer(name === "KV/Txn" ? encodeTxnResponse({ header }) : encodeStatusResponse({ header, raftIndex }));
  });
  return urls;
}

export function listen(): { message: Mock; drained: Mock; ended: Mock } {
  return { message: vi.fn(), drained: vi.fn(), ended: vi.fn() };
}
