import { rowsPerPage } from "./messages.ts";

/** Returns the rows of a page, which counts from 1. If the list has no such page, it returns the nearest one. */
export function nearestPage<Row>(all: readonly Row[], wanted: number): { page: number; rows: Row[] } {
  const page = Math.max(1, Math.min(wanted, Math.ceil(all.length / rowsPerPage)));
  return { page, rows: all.slice((page - 1) * rowsPerPage, page * rowsPerPage) };
}
