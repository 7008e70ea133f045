/**
 * Derives the fields of parsed flags from the table that declares them. After the row `["resolver-ttl", "int", …]`, the
 * parsed value has the number `resolverTtl`, and a misspelt name does not compile.
 *
 * A table is an array of literals with `as const`. `isolatedDeclarations` can export its type without an annotation,
 * which it cannot do for the result of a call or of a spread.
 */

/** The field of a flag: `certFile` for `cert-file`. */
export type FlagField<Name extends string> = Name extends `${infer Head}-${infer Rest}`
  ? `${Head}${Capitalize<FlagField<Rest>>}`
  : Name;

/** One field for each row. `ValueByKind` has the type of each kind of flag. */
export type FlagFields<
  Row extends readonly [name: string, kind: keyof ValueByKind, ...rest: unknown[]],
  ValueByKind,
> = {
  readonly [One in Row as FlagField<One[0]>]: ValueByKind[One[1]];
};

/** Returns the `FlagField` of a name. */
export const flagField = (name: string): string => name.replace(/-(.)/g, (_, first: string) => first.toUpperCase());
