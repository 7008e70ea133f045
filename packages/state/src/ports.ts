/**
 * The tables of the database that the state machine uses. All changes of an entry and the consistent index are written
 * in the same batch.
 */

/** One bucket. Returned keys and values may be parts of database pages. They are valid until the next write. */
export interface StateTable {
  get(key: Uint8Array): Uint8Array | undefined;
  put(key: Uint8Array, value: Uint8Array): void;
  delete(key: Uint8Array): void;
  /**
   * Visits the rows with `from` <= key < `to` in order. If `to` is undefined, visits all rows up to the end.
   *
   * @param visit returns false to stop.
   */
  range(
    from: Uint8Array,
    to: Uint8Array | undefined,
    visit: (key: Uint8Array, value: Uint8Array) => boolean | undefined,
  ): void;
}

/** The buckets of etcd's schema, in byte order. All of them exist in every database. */
export const bucketNames = [
  "alarm",
  "auth",
  "authRoles",
  "authUsers",
  "cluster",
  "key",
  "lease",
  "members",
  "members_removed",
  "meta",
] as const;

export type BucketName = (typeof bucketNames)[number];

/** The tables by name. */
export type Tables = Readonly<Record<BucketName, StateTable>>;
