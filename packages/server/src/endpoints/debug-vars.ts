import { getHeapStatistics } from "node:v8";
import { hexId, hideSecrets } from "@quorate/base";
import type { Member } from "@quorate/member";
import { processFacts, residentBytes } from "@quorate/platform";

type RaftStatus = ReturnType<Member["raftStatus"]>;

const roleNames: Readonly<Record<RaftStatus["role"], string>> = {
  follower: "StateFollower",
  preCandidate: "StatePreCandidate",
  candidate: "StateCandidate",
  leader: "StateLeader",
};
const progressNames: Readonly<Record<RaftStatus["progress"][number]["state"], string>> = {
  probe: "StateProbe",
  replicate: "StateReplicate",
  snapshot: "StateSnapshot",
};

/** Returns the memory statistics that Node has too, with Go's names. */
function memoryStatistics(): Record<string, number> {
  const { total_heap_size: heapTotal, used_heap_size: heapUsed } = getHeapStatistics();
  return {
    ...{ Alloc: heapUsed, Sys: residentBytes() ?? heapTotal, HeapAlloc: heapUsed, HeapSys: heapTotal },
    ...{ HeapIdle: heapTotal - heapUsed, HeapInuse: heapUsed },
  };
}

function raftStatus(status: RaftStatus): Record<string, unknown> {
  const progress = status.progress.map(({ id, match, next, state }) => [
    hexId(id),
    { match, next, state: progressNames[state] },
  ]);
  return {
    id: hexId(status.id),
    term: status.term,
    vote: hexId(status.vote),
    commit: status.commit,
    lead: hexId(status.lead),
    raftState: roleNames[status.role],
    applied: status.applied,
    progress: Object.fromEntries(progress) as Record<string, unknown>,
    leadtransferee: hexId(status.leadTransferee),
  };
}

/** Returns the body of `/debug/vars` in the format of Go's expvar: one variable per line, sorted by name. */
export function debugVars(member: Member): string {
  const variables = {
    cmdline: hideSecrets(process.argv),
    file_descriptor_limit: processFacts().descriptorsMax ?? 0,
    memstats: memoryStatistics(),
    "raft.status": raftStatus(member.raftStatus()),
  };
  const lines = Object.entries(variables).map(([name, value]) => `${JSON.stringify(name)}: ${JSON.stringify(value)}`);
  return `{\n${lines.join(",\n")}\n}\n`;
}
