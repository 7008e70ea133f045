/**
 * Decides where a leaf ends. A leaf takes whole pages, so a row of 4.5 kB alone leaves almost half of its two pages
 * empty. A leaf therefore takes further rows and pages until little is wasted:
 *
 * ```
 * rows of 4.5 kB    1     2     3     4
 * pages             2     3     4     5
 * used           0.56  0.75  0.84  0.90 ◀ complete
 * ```
 *
 * The price is that a read of one row reads and checks its whole leaf. So a large value stays alone, even if its last page
 * has room.
 */
import { pagesFor } from "./page-checksum.ts";

/** A leaf is complete when it uses this share of its pages. */
const fillMin = 0.88;
/** A leaf does not grow beyond this number of pages. */
const leafPagesMax = 8;
/** bbolt puts at least two rows into a leaf. Up to this size, so do we if that saves a page. */
export const pairPagesMax = 16;

/** Tells whether a leaf with `rows` rows and `bytes` should leave a row of `nextBytes` to the next leaf. */
export function isLeafComplete(rows: number, bytes: number, nextBytes: number, pageSize: number): boolean {
  const pages = pagesFor(bytes, pageSize);
  if (pages >= pairPagesMax) return true;
  const grownPages = pagesFor(bytes + nextBytes, pageSize);
  if (grownPages === pages) return false;
  if (rows === 1 && pages > 1 && grownPages <= pairPagesMax && grownPages < pages + pagesFor(nextBytes, pageSize))
    return false;
  return grownPages > leafPagesMax || bytes >= fillMin * pages * pageSize;
}
