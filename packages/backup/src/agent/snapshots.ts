import { checkedSnapshot } from "@quorate/client";
import { writeCompacted } from "../format/compaction.ts";
import { readDatabase, databaseTail, hashDatabase, withDatabase, writeDatabase } from "../format/database.ts";
import type { SnapshotFacts } from "../format/names.ts";
import { withSettings } from "../format/setup.ts";
import { appendTrailer } from "../format/trailer.ts";
import { withScratchFile } from "../scratch.ts";
import type { AgentContext } from "./context.ts";
import type { BaseSnapshot } from "./decisions.ts";
import { sampleOf, storeSample } from "./row-sample.ts";
import { readSettings, readSetup } from "./user-checks.ts";

export interface SnapshotDestination {
  readonly timeline: string;
  readonly lostFrom: number;
  /** For the log. */
  readonly reason: string;
}

/**
 * The snapshot passes a local file. That shows its revision, and a slow target does not hold pages of the member.
 * The target gets a copy that is compacted to this revision. The mark and the sample come from the whole file.
 *
 * @param chooseDestination runs before the snapshot enters the target.
 */
export async function saveSnapshot(
  context: AgentContext,
  chooseDestination: (revision: number, path: string) => Promise<SnapshotDestination>,
): Promise<BaseSnapshot & Pick<SnapshotDestination, "timeline">> {
  const { client, target, signal, clock } = context;
  const setup = withSettings((await readSetup(context, { signal })).setup, await readSettings(context, { signal }));
  let lastMs = 0;
  let receivedBytes = 0;
  /** The last message is the SHA-256 of the others. */
  let lastBlob: Uint8Array = new Uint8Array(0);
  async function* receive(): AsyncGenerator<Uint8Array, void> {
    for await (const { blob, remainingBytes } of checkedSnapshot(client.snapshot({ signal }))) {
      lastMs ||= clock.read().latestMs;
      receivedBytes += lastBlob.length;
      yield lastBlob;
      lastBlob = blob;
      context.onProgress("Receiving a snapshot:", receivedBytes, receivedBytes + blob.length + remainingBytes, "bytes");
    }
  }
  return await withScratchFile(async (path) => {
    await writeDatabase(path, receive());
    const { tail, plainMark } = await withDatabase(path, "read", (database) => ({
      tail: databaseTail(database, target.marks),
      plainMark: databaseTail(database).mark,
    }));
    const { timeline, lostFrom, reason } = await chooseDestination(tail.last, path);
    const compacted = `${path}.compacted`;
    await withDatabase(path, "read", (source) =>
      withDatabase(compacted, "write", (copy) => writeCompacted(source, copy, signal)),
    );
    if (target.recipients.length > 0) await appendTrailer(compacted, plainMark);
    const { sha256, bytes } = await hashDatabase(compacted, context);
    const facts: SnapshotFacts = { kind: "snapshot", ...tail, lastMs, lostFrom, bytes, setup };
    await target.write(timeline, facts, readDatabase(compacted, "Storing the snapshot:", context), sha256);
    if (target.recipients.length > 0)
      await storeSample(
        target,
        timeline,
        await withDatabase(path, "read", (database) => sampleOf(database, tail.last, target.marks)),
      );
    context.metrics.snapshot_timestamp_seconds = lastMs / 1000;
    context.metrics.snapshot_overdue = 0;
    context.logger.log("info", "saved a snapshot", { revision: tail.last, bytes, reason });
    return { ...facts, receivedBytes, timeline };
  });
}
