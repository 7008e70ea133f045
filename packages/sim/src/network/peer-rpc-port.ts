import { answered, type RpcResult, noResponse, errorText } from "@quorate/base";
import {
  backupPath,
  type PeerRpcPort,
  type LeaseAnswer,
  type PromoteAnswer,
  type RemoteCluster,
} from "@quorate/member";
import { EventKind, type SimProcess } from "../time/scheduler.ts";
import type { Host } from "./host.ts";
import { post } from "./identity-call.ts";
import type { Network } from "./network.ts";

const serverVersion = "3.6.14";

/**
 * Sends a request to `host` and resolves with the response, or with undefined when none arrives.
 *
 * @param waits whether the request waits while the process of the host is paused. The process then handles it first.
 */
function ask<T>(
  network: Network,
  from: Host,
  process: SimProcess,
  host: Host | undefined,
  answer: (at: Host) => Promise<T>,
  waits: boolean,
): Promise<T | undefined> {
  return new Promise((resolve) => {
    const { scheduler } = network;
    const giveUp = (afterUs: number): void => {
      scheduler.after(afterUs, EventKind.query, process, () => resolve(undefined));
    };
    if (host === undefined) {
      giveUp(1_000);
      return;
    }
    const there = network.link(from, host);
    const back = network.link(host, from);
    if (there.cut) {
      giveUp(1_000_000);
      return;
    }
    // The process may have ended before it handles a waiting request.
    if (waits) giveUp(5_000_000);
    const asked = scheduler.after(network.travelUs(there), EventKind.query, waits ? host.process : undefined, () => {
      if ((host.member ?? (waits ? host.waiting : undefined)) === undefined || host.process?.alive !== true) {
        giveUp(network.travelUs(back));
        return;
      }
      // The process may end before it responds.
      giveUp(5_000_000);
      answer(host).then(
        (value) => {
          if (back.cut) giveUp(1_000_000);
          else scheduler.after(network.travelUs(back), EventKind.query, process, () => resolve(value));
        },
        () => giveUp(1_000),
      );
    });
    asked.isFirst = waits;
  });
}

/** Implements the requests of a member to the peer URLs of other members. */
export function directoryFor(network: Network, from: Host, process: SimProcess): PeerRpcPort {
  /** Returns the first response from any of the URLs. */
  const first = async <T>(
    urls: readonly string[],
    answer: (at: Host) => Promise<T>,
    waits = false,
  ): Promise<T | undefined> => {
    for (const url of urls) {
      const value = await ask(network, from, process, network.hosts.get(url), answer, waits);
      if (value !== undefined) return value;
    }
    return undefined;
  };
  const question = async <T>(urls: readonly string[], answer: (at: Host) => Promise<T>): Promise<RpcResult<T>> => {
    const value = await first(urls, answer);
    return value === undefined ? noResponse("nobody answers", false) : answered(value);
  };
  return {
    members: (urls) =>
      question(urls, async ({ member }): Promise<RemoteCluster> => {
        if (member === undefined) throw new Error("not running");
        const members = member.stateMachine.membership.list();
        const { clusterId } = member;
        if (!network.hidesIdentities) return { clusterId, members };
        return { clusterId, members: members.map((one) => ({ ...one, name: "", clientUrls: [] })) };
      }),
    versions: (urls) =>
      question(urls, async ({ member }) => ({
        server: serverVersion,
        cluster: member?.stateMachine.membership.clusterVersion ?? "",
      })),
    identity: async (urls, body, timeoutMs) => await post(network, { from, process, urls, body, timeoutMs }),
    sameUrls: async (a, b) =>
      a.join() === b.join() ? { same: true } : { same: false, reason: `${a.join()} != ${b.join()}` },
    promote: async (urls, id): Promise<PromoteAnswer> => {
      const answer = await first(urls, async ({ member }): Promise<PromoteAnswer> => {
        try {
          if (member === undefined || !member.isLeader) return { status: 500, body: "not the leader" };
          await member.changes.promoteAsLeader(id);
          return { status: 200, body: "" };
        } catch (error) {
          const text = errorText(error);
          const status = text.includes("ID not found") || text.includes("member not found") ? 404 : 412;
          return { status: text.includes("timed out") || text.includes("stopped") ? 500 : status, body: text };
        }
      });
      if (answer === undefined) throw new Error("no answer");
      return answer;
    },
    runsAs: (urls, { clusterId, memberId }) =>
      question(urls, async ({ member }) => member?.id === memberId && member.clusterId === clusterId),
    lease: async (urls, path, body): Promise<LeaseAnswer> => {
      const renew = async ({ member, waiting }: Host): Promise<LeaseAnswer> => {
        if (waiting !== undefined && path === backupPath) return await waiting.receive(body);
        if (member === undefined) throw new Error("not running");
        return await member.leases.answer(path, body);
      };
      const answer = await first(urls, renew, true);
      if (answer === undefined) throw new Error("no answer");
      return answer;
    },
  };
}
