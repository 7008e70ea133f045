/**
 * Loss patterns: which pending operations reach the disk in a power cut. A pattern is a text, so that a command line
 * can name a failing image. Operations are numbered from the oldest pending one, and sectors from the first one of
 * their write.
 *
 * | text | what reached the disk |
 * | --- | --- |
 * | `all`, `none` | everything, nothing |
 * | `first:3` | the three oldest operations |
 * | `lose:0,4` | all but operations 0 and 4 |
 * | `lose:2.1` | all but sector 1 of operation 2 |
 * | `only:5` | operation 5 alone |
 * | `torn:2.3` | the operations before 2, and the first three sectors of 2 |
 * | `random:7:50` | each sector with a probability of 50 %; the number 7 is the seed |
 */
import { SeededRandom } from "@quorate/base";
import type { CrashPoints, IsSectorKept } from "./crash-points.ts";

/** Number of patterns of each kind at one place. */
export interface LossBounds {
  /** Pairs of lost operations. */
  readonly pairs: number;
  /** Torn and lost sectors per write. */
  readonly sectors: number;
  /** Random choices. */
  readonly random: number;
}

export const defaultBounds: LossBounds = { pairs: 12, sectors: 6, random: 4 };
export const fullBounds: LossBounds = { pairs: 200, sectors: 64, random: 24 };

const chances = [50, 85, 15];

/** Returns loss patterns for a place of a journal. `seed` selects some when there are too many. */
export function lossPatternsAt(points: CrashPoints, bounds: LossBounds, seed: number): string[] {
  const count = points.pendingCount;
  if (count === 0) return ["all"];
  const random = new SeededRandom(seed * 0x10001 + points.at);
  const patterns = ["all", "none"];
  for (let i = 1; i < count; i++) patterns.push(`first:${i}`);
  if (count > 1) for (let i = 0; i < count; i++) patterns.push(`lose:${i}`, `only:${i}`);
  patterns.push(...pairs(count, bounds.pairs, random));
  for (let i = 0; i < count; i++) patterns.push(...tears(i, points.sectors(i), bounds.sectors, random));
  for (let i = 0; i < bounds.random; i++) patterns.push(`random:${seed * 1000 + i}:${chances[i % chances.length]}`);
  return patterns;
}

function pairs(count: number, max: number, random: SeededRandom): string[] {
  const all = (count * (count - 1)) / 2;
  const patterns: string[] = [];
  if (count < 3) return patterns;
  if (all <= max) {
    for (let i = 0; i < count; i++) for (let j = i + 1; j < count; j++) patterns.push(`lose:${i},${j}`);
    return patterns;
  }
  for (let n = 0; n < max; n++) {
    const i = random.below(count - 1);
    patterns.push(`lose:${i},${i + 1 + random.below(count - i - 1)}`);
  }
  return patterns;
}

function tears(operation: number, sectors: number, max: number, random: SeededRandom): string[] {
  if (sectors < 2) return [];
  const chosen: number[] = [];
  if (sectors <= max) for (let sector = 0; sector < sectors; sector++) chosen.push(sector);
  else for (let n = 0; n < max; n++) chosen.push(random.below(sectors));
  const patterns: string[] = [];
  for (const sector of chosen) {
    patterns.push(`lose:${operation}.${sector}`);
    if (sector > 0) patterns.push(`torn:${operation}.${sector}`);
  }
  return patterns;
}

/** Parses a loss pattern. Throws when it is invalid. */
export function keptBy(pattern: string): IsSectorKept {
  const [kind = "", first = "", second = ""] = pattern.split(":");
  switch (kind) {
    case "all":
      return () => true;
    case "none":
      return () => false;
    case "first":
      return (operation) => operation < number(first, pattern);
    case "lose": {
      const named = list(first, pattern);
      return (operation, sector) => !named(operation, sector);
    }
    case "only":
      return list(first, pattern);
    case "torn": {
      const [operation, sectors] = first.split(".").map((text) => number(text, pattern));
      return (i, sector) => i < (operation ?? 0) || (i === operation && sector < (sectors ?? 0));
    }
    case "random":
      return byChance(number(first, pattern), number(second, pattern));
    default:
      throw new Error(`${pattern} is not a loss pattern`);
  }
}

function number(text: string, pattern: string): number {
  if (!/^\d+$/.test(text)) throw new Error(`${pattern} is not a loss pattern`);
  return Number(text);
}

function list(text: string, pattern: string): IsSectorKept {
  const whole = new Set<number>();
  const sectors = new Set<string>();
  for (const part of text.split(",")) {
    if (part.includes(".")) sectors.add(part);
    else whole.add(number(part, pattern));
  }
  return (operation, sector) => whole.has(operation) || sectors.has(`${operation}.${sector}`);
}

/** Selects sectors at random, but always the same ones for the same seed. */
function byChance(seed: number, percent: number): IsSectorKept {
  return (operation, sector) => {
    const random = new SeededRandom(seed * 0x1000193 + operation * 4099 + sector);
    return random.below(100) < percent;
  };
}
