/** Machines and members that consist only of the facts that the checks read. The member with the ID 2 runs on m2. */
import { type DataFacts, newData } from "../timelines/data-facts.ts";
import type { TimelineNode } from "../timelines/timeline-tree.ts";

export interface Listed {
  readonly id: bigint;
  readonly name: string;
  readonly peerUrls: readonly string[];
  readonly clientUrls: readonly string[];
  readonly isLearner: boolean;
}

export const urlOf = (id: bigint): string => `http://m${id}:2380`;

export function voter(id: bigint, more: Partial<Listed> = {}): Listed {
  return { id, name: `m${id}`, peerUrls: [urlOf(id)], clientUrls: [`http://m${id}:2379`], isLearner: false, ...more };
}

export const threeVoters: readonly Listed[] = [voter(1n), voter(2n), voter(3n)];

/** Returns an entry of term 2, after which the store has this revision. */
export function entryAfter(previous: TimelineNode, revision: number): TimelineNode {
  return Object.assign(previous.next(2, revision), { revision });
}

export interface MachineFacts extends Partial<DataFacts> {
  readonly clusterId?: bigint;
  readonly listed?: readonly Listed[];
  readonly removed?: readonly bigint[];
  readonly isLater?: boolean;
}

/** Returns a running machine without a leader, which has applied its log up to `last`. */
export function machineWith(id: bigint, last: TimelineNode, facts: MachineFacts = {}): object {
  const { clusterId = 100n, listed = threeVoters, removed = [], isLater = false, ...data } = facts;
  const name = `m${id}`;
  const owner = { id, clusterId, key: name, disk: isLater ? 2 : 1, isFirstOfId: !isLater, isLater };
  const config = { voters: listed.filter(({ isLearner }) => !isLearner).map((one) => one.id), votersOutgoing: [] };
  const membership = {
    learnersMax: 1,
    list: () => listed,
    get: (wanted: bigint) => listed.find((one) => one.id === wanted),
    isRemoved: (wanted: bigint) => removed.includes(wanted),
    confState: () => config,
  };
  const member = {
    id,
    clusterId,
    lead: 0n,
    term: last.term,
    applied: last.index,
    options: { name, advertisePeerUrls: [urlOf(id)] },
    stateMachine: { membership, store: { revision: last.revision } },
    identity: {},
    storage: { identity: { record: {} }, initial: { snapshotIndex: last.index, entries: [] } },
    raftStatus: () => ({ role: "follower", term: last.term, config }),
  };
  const log = { last: last.index, writtenState: { term: last.term } };
  return { name, url: urlOf(id), isUp: true, member, log, data: { ...newData(last), owner, ...data }, formerData: [] };
}

export function networkOf(nodes: readonly { readonly url: string }[]): object {
  return { hostAt: (urls: readonly string[]) => nodes.find(({ url }) => urls.includes(url)) };
}
