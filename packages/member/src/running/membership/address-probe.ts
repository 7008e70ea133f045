import { hexId, type MemberId } from "@quorate/base";
import type { MemberContext } from "../context.ts";
import type { Card } from "../../asking/card.ts";
import { knownDisk } from "../identity/own-card.ts";
import { label } from "./advice.ts";

/** Whether a member answers at some URLs. etcd and earlier releases have no card. */
export type Probe =
  | { readonly answers: true; readonly card: Card | undefined }
  | { readonly answers: false; readonly why: string; readonly isOther: boolean };

const shownErrorMax = 120;

/** Asks the process at `urls` over a new connection whether it is the member `id` of this cluster, with its known disk. */
export async function probe(context: MemberContext, id: MemberId, urls: readonly string[]): Promise<Probe> {
  const { clusterId, directory, identity, options } = context;
  // A refusal should arrive before the usual timeout of a client.
  const timeoutMs = Math.min(3000, Math.max(1000, 2 * options.electionMs));
  const other = (why: string): Probe => ({ answers: false, why, isOther: true });
  const greeting = await identity.greet(urls, timeoutMs);
  switch (greeting.kind) {
    case "closed":
      return { answers: false, why: "connection refused", isOther: false };
    case "silent":
      return { answers: false, why: greeting.error.slice(0, shownErrorMax), isOther: false };
    case "foreign": {
      const isFound = await directory.runsAs(urls, { clusterId, memberId: id }, timeoutMs);
      return isFound ? { answers: true, card: undefined } : other("another server answers there");
    }
    case "card": {
      const { card } = greeting;
      if (card.clusterId !== clusterId) return other(`the cluster ${hexId(card.clusterId)} answers there`);
      if (card.id !== id) return other(`member ${label(card)} answers there`);
      const disk = knownDisk(context, id) ?? card.disk;
      const isKnown = disk.name === card.disk.name || disk.generation < card.disk.generation;
      return isKnown ? { answers: true, card } : other("it answers there with another disk");
    }
  }
}
