import { hexId, type MemberId, type RpcFailure, type RpcTimeout, rpcFailureText } from "@quorate/base";
import type { Handshake } from "../../peer-rpc/handshake.ts";
import type { MemberContext } from "../../context.ts";
import { knownDisk } from "../../identity/handshake/own-handshake.ts";
import { label } from "../advice.ts";

/** Whether a member answers at some URLs. etcd has no handshake. */
export type Probe =
  | { readonly answers: true; readonly handshake: Handshake | undefined }
  | { readonly answers: false; readonly why: string; readonly isOther: boolean };

const shownErrorMax = 120;

function unanswered(result: RpcFailure): Probe {
  return { answers: false, why: rpcFailureText(result).slice(0, shownErrorMax), isOther: false };
}

/** Asks the process at `urls` over a new connection whether it is the member `id` of this cluster, with its known disk. */
export async function probe(
  context: MemberContext,
  id: MemberId,
  urls: readonly string[],
  wait?: RpcTimeout,
): Promise<Probe> {
  const { clusterId, identity, rpc } = context;
  const other = (why: string): Probe => ({ answers: false, why, isOther: true });
  const result = await identity.exchangeHandshakes(urls, wait);
  switch (result.kind) {
    case "closed":
    case "unknown":
      return unanswered(result);
    case "unimplemented": {
      const result = await rpc.runsAs(urls, { clusterId, memberId: id }, wait);
      if (result.kind !== "answer") return unanswered(result);
      return result.value ? { answers: true, handshake: undefined } : other("another server answers there");
    }
    case "handshake": {
      const { handshake } = result;
      if (handshake.clusterId !== clusterId) return other(`the cluster ${hexId(handshake.clusterId)} answers there`);
      if (handshake.id !== id) return other(`member ${label(handshake)} answers there`);
      const disk = knownDisk(context, id) ?? handshake.disk;
      const isKnown = disk.name === handshake.disk.name || disk.generation < handshake.disk.generation;
      return isKnown ? { answers: true, handshake } : other("it answers there with another disk");
    }
  }
}
