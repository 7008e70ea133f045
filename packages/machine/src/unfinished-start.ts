/** Continues with a log whose first start has ended before it had all its first entries. */
import { equalBytes, hexId } from "@quorate/base";
import type { Entry } from "@quorate/raft";
import { BootError, initialLog, memberIdFor, type OpenedLog } from "@quorate/datadir";
import type { MemberOptions } from "@quorate/member";
import { findRemotes } from "./bootstrap.ts";
import { planFirstStart } from "./admission-loop.ts";
import type { StartPorts } from "./start-ports.ts";

/**
 * Completes the log of a first start that ended before all initial entries were durable. With only some of these
 * entries, the member would start a smaller cluster.
 */
async function finishBootstrap(
  options: MemberOptions,
  ports: StartPorts,
  { wal, memberId, clusterId, entries: found }: OpenedLog,
): Promise<OpenedLog> {
  const plan = await planFirstStart({ ...options, rejoin: false }, ports);
  if (plan.kind !== "new" || plan.memberId !== memberId) {
    throw new BootError(
      `--data-dir ${options.dataDir} belongs to member ${hexId(memberId)}, which --initial-cluster does not contain`,
    );
  }
  const { entries, hardState } = initialLog(plan.members);
  const isExpected = (entry: Entry, i: number): boolean => {
    const expected = entries[i];
    return expected !== undefined && expected.term === entry.term && equalBytes(expected.data, entry.data);
  };
  if (plan.clusterId !== clusterId || !found.every(isExpected)) {
    throw new BootError(
      `the first start with --data-dir ${options.dataDir} was interrupted, and it had another --initial-cluster; start ` +
        "with that one again, or remove the directory, which contains no data yet",
    );
  }
  wal.append(hardState, entries.slice(found.length));
  await wal.sync();
  return { wal, memberId, clusterId, hardState, entries, snapshot: undefined, remotes: [] };
}

/** Completes the log of an interrupted first start. Returns any other log unchanged. @throws BootError */
export async function completeLog(options: MemberOptions, ports: StartPorts, opened: OpenedLog): Promise<OpenedLog> {
  const { memberId, hardState, entries, snapshot } = opened;
  if (snapshot !== undefined) return opened;
  // Only a log whose first entries were never fsynced has no term.
  const isUnfinished = hardState.term === 0;
  const isNew = options.initialClusterState === "new";
  if (isUnfinished && entries.length === 0 && options.rejoin === true && ports.mode.kind !== "join") {
    // The first start may have joined a cluster, even with `--initial-cluster-state new`. Then it must not bootstrap one now.
    const plan = await planFirstStart(options, ports).catch(() => undefined);
    if (plan?.kind === "join" && plan.memberId === memberId) return { ...opened, remotes: plan.remotes };
    if (isNew && memberId !== memberIdFor(options.advertisePeerUrls, options.initialClusterToken)) return opened;
  }
  if (isUnfinished && isNew) return await finishBootstrap(options, ports, opened);
  if (entries.length === 0) return { ...opened, remotes: await findRemotes(options, ports, memberId) };
  if (!isUnfinished) return opened;
  // The log may list only some of the initial members, so this member could elect itself.
  throw new BootError(
    `the first start with --data-dir ${options.dataDir} was interrupted; start once more with ` +
      "--initial-cluster-state=new and the same --initial-cluster",
  );
}
