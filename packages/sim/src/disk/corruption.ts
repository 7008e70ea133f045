import { sectorBytes } from "@quorate/base";
import type { RandomStream } from "../time/random-stream.ts";
import type { SimDisk } from "./disk.ts";
import type { Inode } from "./directory-tree.ts";
import { pageBytes } from "./file-pages.ts";

/** Ways in which a disk can damage data that was written correctly. */
export const corruptions = {
  /** One bit changes. */
  bit: "bit",
  /** A written sector also replaces another one. */
  sector: "sector",
} as const;
export type Corruption = keyof typeof corruptions;

/** Only files with checksums are damaged: segments of the log, raft snapshots and pages of the database. */
const isDatabase = (path: string): boolean => path === "/data/member/snap/db";
const isCovered = (path: string): boolean => path.endsWith(".wal") || path.endsWith(".snap") || isDatabase(path);
/** A meta page has its content after the page header of 16 bytes, and ends with its checksum. */
const metaPages = 2;
const metaFrom = 16;
const metaTo = 80;

interface PageAddress {
  readonly path: string;
  readonly inode: Inode;
  /** Number of a written page of the file. */
  readonly page: number;
}

const isMeta = ({ path, page }: PageAddress): boolean => isDatabase(path) && page < metaPages;

function pagesOf(disk: SimDisk): PageAddress[] {
  return disk.names.files().flatMap(({ path, inode }) => {
    if (!isCovered(path)) return [];
    return inode.pages.writtenPages().map((page) => ({ path, inode, page }));
  });
}

function flipBit(disk: SimDisk, random: RandomStream): string | undefined {
  const address = random.pickAny(pagesOf(disk));
  if (address === undefined) return undefined;
  const { path, inode, page } = address;
  const position =
    page * pageBytes + (isMeta(address) ? random.between(metaFrom, metaTo - 1) : random.below(pageBytes));
  const bit = random.below(8);
  if (!inode.pages.flipBit(position, bit)) return undefined;
  return `${path}, bit ${bit} of byte ${position}`;
}

function misplaceSector(disk: SimDisk, random: RandomStream): string | undefined {
  const sectorsPerPage = pageBytes / sectorBytes;
  const all = pagesOf(disk);
  const from = random.pickAny(all);
  const to = random.pickAny(all);
  if (from === undefined || to === undefined) return undefined;
  const source = from.page * pageBytes + random.below(sectorsPerPage) * sectorBytes;
  const target = to.page * pageBytes + random.below(sectorsPerPage) * sectorBytes;
  const sector = new Uint8Array(sectorBytes);
  // A sector of zeros looks as if it was never written. That would be a lost write, not a misdirected one.
  if (from.inode.pages.read(sector, source) < sectorBytes || sector.every((byte) => byte === 0)) return undefined;
  // A meta page in the place of the other one is an older tree, whose pages may have been reused since.
  if (isMeta(from) && isMeta(to)) return undefined;
  if (!to.inode.pages.overwrite(target, sector)) return undefined;
  return `sector at ${source} of ${from.path} lies at ${target} of ${to.path}`;
}

/**
 * Damages the disk of a machine that is not running.
 *
 * @returns a description of the damage, or undefined when the disk has nothing to damage.
 */
export function corruptDisk(disk: SimDisk, random: RandomStream, kind: Corruption): string | undefined {
  return kind === "bit" ? flipBit(disk, random) : misplaceSector(disk, random);
}
