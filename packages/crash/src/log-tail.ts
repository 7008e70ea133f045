import { invariant } from "@quorate/base";
import type { Judgement, Baseline } from "./damage.ts";
import type { CrashImage } from "./disk-image.ts";
import { walDir } from "./setting.ts";

/** Damage to the end of a WAL: everything from `at` on is cut off or zero. */
export interface TailCut {
  readonly how: "cut" | "zero";
  /** Offset in the last segment. */
  readonly at: number;
}

/** Size of the part that is tried. */
export const tailBytes = 8192;

/** Returns the path of the last segment. */
export function lastSegmentOf(image: CrashImage): string {
  const path = image.files().findLast((name) => name.startsWith(`${walDir}/`) && name.endsWith(".wal"));
  invariant(path !== undefined, "a member has a log");
  return path;
}

/**
 * Returns a cut and a zeroed tail for every `stride`-th byte of the last 8 KiB of records, starting with byte `first`.
 */
export function* tailCuts(image: CrashImage, stride = 1, first = 0): Generator<TailCut, void, undefined> {
  const content = image.fileAt(lastSegmentOf(image));
  const end = content?.end() ?? 0;
  for (let at = Math.max(0, end - tailBytes) + first; at < end; at += stride) {
    yield { how: "cut", at };
    yield { how: "zero", at };
  }
}

export function withCut(image: CrashImage, { how, at }: TailCut): CrashImage {
  const damaged = image.fork();
  const content = damaged.fileAt(lastSegmentOf(image));
  if (how === "cut") content?.resize(at);
  else content?.write(new Uint8Array(content.size - at), at);
  return damaged;
}

/**
 * Returns what is wrong with a start from a damaged tail, or undefined. The member must start with the entries before
 * the damage, unless its database has applied more.
 */
export function tailProblem(judgement: Judgement, baseline: Baseline): string | undefined {
  const { verdict, about, lastIndex } = judgement;
  if (verdict !== "harmless" && verdict !== "repaired" && verdict !== "shortened") return about;
  return lastIndex > baseline.lastIndex ? "the log became longer" : undefined;
}
