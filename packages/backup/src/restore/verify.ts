/** Finds today what would fail on the day of a restore. */
import { encodeKeyValue, KvError } from "@quorate/api";
import { check } from "@quorate/backend";
import { bytesOfText, goQuoteBytes, textOfBytes } from "@quorate/base";
import { type Client, ClientError } from "@quorate/client";
import { NodeDisk } from "@quorate/platform";
import { allKeys, readHead, readKeys } from "../cluster.ts";
import { PieceError, UnrestorableError } from "../errors.ts";
import { liveKeys, withDatabase } from "../format/database.ts";
import { digestOf, type History, type Piece } from "../format/names.ts";
import { withScratchFile } from "../scratch.ts";
import type { Target } from "../target.ts";
import { timeText } from "../times.ts";
import { mapAhead, type Work } from "../work.ts";
import { routeTo, spansOf } from "./coverage.ts";
import { holeText, nearestText } from "./explain.ts";
import { chooseHistory } from "./point.ts";
import { readsMax, rebuild, type Rebuilt } from "./rebuild.ts";

export interface Check {
  readonly level: "ok" | "warning" | "error";
  readonly text: string;
}

const notCompared = (why: string): Check => ({ level: "warning", text: `not compared with the cluster: ${why}` });

/** Compares keys, and not `HashKV`, which depends on compactions. @param rows the digest of each key's row. */
async function compare(client: Client, rebuilt: Rebuilt, rows: Map<string, string>, work: Work): Promise<Check> {
  const { revision, history } = rebuilt;
  const head = await readHead(client, work.signal);
  if (head.clusterId !== history.clusterId) return notCompared(`the endpoints belong to cluster ${head.clusterId}`);
  if (head.revision < revision)
    return {
      level: "error",
      text: `the cluster is only at revision ${head.revision}, so it has lost writes or was restored`,
    };
  const differs = (key: Uint8Array): Check => ({
    level: "error",
    text: `the backup and the cluster differ in the key ${goQuoteBytes(key)} at revision ${revision}`,
  });
  const count = rows.size;
  for await (const kv of readKeys(client, allKeys, revision, work.signal)) {
    const key = textOfBytes(kv.key);
    if (rows.get(key) !== digestOf(encodeKeyValue(kv))) return differs(kv.key);
    rows.delete(key);
    work.onProgress("Comparing keys:", count - rows.size, count, "items");
  }
  const [extra] = rows.keys();
  if (extra !== undefined) return differs(bytesOfText(extra));
  return { level: "ok", text: `the cluster had the same keys then, and is now at revision ${head.revision}` };
}

async function checkNewest(
  target: Target,
  history: History,
  client: Client,
  path: string,
  work: Work,
): Promise<Check[]> {
  const rebuilt = await rebuild(target, history, {}, path, work);
  const [problem] = check(new NodeDisk(), path);
  if (problem !== undefined) return [{ level: "error", text: `the rebuilt database is damaged: ${problem.message}` }];
  const rows = await withDatabase(path, "read", (database) => liveKeys(database, allKeys, digestOf));
  const text = `rebuilt revision ${rebuilt.revision} of ${timeText(rebuilt.atMs)}; keys: ${rows.size}`;
  const comparison = await compare(client, rebuilt, rows, work).catch((error: unknown) => {
    if (!(error instanceof KvError || error instanceof ClientError)) throw error;
    return notCompared(`${client.endpoints.join()}: ${error.message}`);
  });
  return [
    { level: "ok", text },
    ...rebuilt.warnings.map((one): Check => ({ level: "warning", text: one })),
    comparison,
  ];
}

async function damageOf(target: Target, piece: Piece, { signal }: Work): Promise<[Piece, string] | undefined> {
  try {
    for await (const _chunk of target.read(piece)) signal.throwIfAborted();
    return undefined;
  } catch (error) {
    if (!(error instanceof PieceError)) throw error;
    return error.isGone ? undefined : [piece, error.message];
  }
}

const damageShownMax = 20;

async function checkPieces(target: Target, { name, pieces }: History, work: Work): Promise<Check[]> {
  const damaged = new Map<Piece, string>();
  let done = 0;
  for await (const damage of mapAhead(pieces, readsMax, (piece) => damageOf(target, piece, work))) {
    if (damage !== undefined) damaged.set(...damage);
    work.onProgress("Reading pieces:", ++done, pieces.length, "items");
  }
  const intact = pieces.filter((piece) => !damaged.has(piece));
  const spans = spansOf(intact);
  const text = `history ${name}: ${intact.length} of ${pieces.length} pieces are intact`;
  const checks: Check[] = [{ level: damaged.size === 0 ? "ok" : "error", text }];
  for (const [piece, problem] of [...damaged].slice(0, damageShownMax)) {
    const first = piece.kind === "events" ? piece.first : piece.last;
    const lost = [first, piece.last].find((revision) => routeTo(intact, revision) === undefined);
    const effect = lost === undefined ? "Other pieces have its revisions." : nearestText(spans, lost);
    checks.push({ level: "error", text: `${problem}. ${effect}` });
  }
  for (const hole of spansOf(pieces).filter(({ state }) => state !== "restorable")) {
    const level = hole.state === "missing" ? "error" : "warning";
    checks.push({ level, text: `${holeText(name, hole)}. ${nearestText(spans, hole.first)}` });
  }
  return checks;
}

/** Rebuilds the newest state, compares it with the cluster if that answers, and reads every piece. */
export async function verifyTarget(target: Target, client: Client, work: Work): Promise<Check[]> {
  const histories = await target.existingHistories();
  const checks: Check[] = [];
  try {
    // This comes first, because the cluster may soon compact the revision.
    const newest = chooseHistory(histories, {});
    checks.push(...(await withScratchFile((path) => checkNewest(target, newest, client, path, work))));
  } catch (error) {
    if (!(error instanceof UnrestorableError)) throw error;
    checks.push({ level: "error", text: `${error.message}. ${error.advice}` });
  }
  for (const history of histories) checks.push(...(await checkPieces(target, history, work)));
  return checks;
}
