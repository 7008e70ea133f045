/** The definition of a flag, used by the tables of flags, the parser, the help text and the configuration file. */

export type FlagKind =
  | "string"
  | "bool"
  /** Signed 64-bit integer. */
  | "int"
  /** Unsigned 64-bit integer. */
  | "uint"
  /** Unsigned 32-bit integer. Its error text differs. */
  | "uint32"
  /** A duration in Go's syntax, stored in milliseconds. */
  | "duration"
  /** Comma-separated URLs of listeners or members. */
  | "urls"
  /** Comma-separated words. */
  | "strings"
  /** `Name=true,Other=false`. */
  | "gates"
  /** A flag of an older etcd version that accepts any value and has no effect. */
  | "ignored";

export type FlagGroup =
  | "Member"
  | "Clustering"
  | "Safe membership"
  | "Security"
  | "Auth"
  | "Profiling and Monitoring"
  | "Logging"
  | "Distributed tracing"
  | "Features"
  | "Unsafe feature"
  | "Older names";

export interface FlagDefinition {
  readonly name: string;
  readonly kind: FlagKind;
  /** The default, as on the command line. */
  readonly fallback: string;
  readonly group: FlagGroup;
  readonly help: string;
  /** The allowed values. */
  readonly choices?: readonly string[];
  /** The flag that replaces this older one. Giving both is an error. */
  readonly replacement?: string;
  /** The feature gate that replaces this older flag. Giving both is an error. */
  readonly gate?: string;
  /** The warning that etcd logs when the flag is given. */
  readonly deprecation?: string;
  /** Every character of the value counts, also quotation marks and white space around it. */
  readonly isExact?: boolean;
  /** The number counts bytes, and may have a unit, as in `8GiB`. */
  readonly isSize?: boolean;
}

/** Optional properties of a flag. */
type FlagExtra = Partial<
  Pick<FlagDefinition, "choices" | "replacement" | "gate" | "deprecation" | "isExact" | "isSize">
>;

/** One row of a table of flags. */
type FlagRow = readonly [name: string, kind: FlagKind, fallback: string, help: string, extra?: FlagExtra];

/** Rows by group. Write a table with `as const`, so that `FlagValues` gets a field for each row. */
type FlagTable = { readonly [Group in FlagGroup]?: readonly FlagRow[] };

/** The union of all rows of these tables. */
export type RowsOfTable<Table> = Table extends Record<keyof Table, readonly (infer Row)[]> ? Row : never;

export function define(table: FlagTable): FlagDefinition[] {
  return (Object.entries(table) as [FlagGroup, readonly FlagRow[]][]).flatMap(([group, rows]) =>
    rows.map(([name, kind, fallback, help, extra]) => ({ name, kind, fallback, group, help, ...extra })),
  );
}
