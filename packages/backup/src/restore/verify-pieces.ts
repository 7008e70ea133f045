import { LockedPieceError, PieceError } from "../errors.ts";
import type { History, Piece } from "../format/names.ts";
import type { Target } from "../target.ts";
import { mapAhead, type Work } from "../work.ts";
import { routeTo, spansOf } from "./coverage.ts";
import { holeText, nearestText } from "./explain.ts";
import { identityAdvice, readsMax } from "./rebuild.ts";

export interface Check {
  readonly level: "ok" | "warning" | "error";
  readonly text: string;
  /** The text says why the keys were not compared with the cluster. */
  readonly isUncompared?: true;
}

async function damageOf(target: Target, piece: Piece, { signal }: Work): Promise<[Piece, PieceError] | undefined> {
  try {
    for await (const _chunk of target.read(piece)) signal.throwIfAborted();
    return undefined;
  } catch (error) {
    if (!(error instanceof PieceError)) throw error;
    return error.isGone ? undefined : [piece, error];
  }
}

const damageShownMax = 20;

/** Reads every piece, and names the holes. */
export async function checkPieces(target: Target, { name, pieces }: History, work: Work): Promise<Check[]> {
  const damaged = new Map<Piece, string>();
  let done = 0;
  let locked = 0;
  for await (const damage of mapAhead(pieces, readsMax, (piece) => damageOf(target, piece, work))) {
    if (damage?.[1] instanceof LockedPieceError) locked += 1;
    else if (damage !== undefined) damaged.set(damage[0], damage[1].message);
    work.onProgress("Reading pieces:", ++done, pieces.length, "items");
  }
  const intact = pieces.filter((piece) => !damaged.has(piece));
  const spans = spansOf(intact);
  const checks: Check[] = [];
  const add = (isOk: boolean, text: string): number =>
    checks.push({ level: isOk ? "ok" : "error", text: `history ${name}: ${text}` });
  if (locked < pieces.length)
    add(damaged.size === 0, `${intact.length - locked} of ${pieces.length - locked} pieces are intact`);
  if (locked > 0)
    add(false, `${locked} pieces were not checked, because they fit no key in --identity. ${identityAdvice}`);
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
