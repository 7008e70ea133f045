/** How a tool declares its flags. `pflag.ts` parses them. */

/** The value of each kind of flag. Durations are in milliseconds. */
export interface OptionValueByKind {
  string: string;
  bool: boolean;
  int: number;
  uint: number;
  duration: number;
  list: readonly string[];
}

export interface Option {
  readonly name: string;
  readonly letter?: string;
  readonly kind: keyof OptionValueByKind;
  /** The default, as on the command line. */
  readonly fallback: string;
  readonly help: string;
  /** Whether the command line must contain this option. */
  readonly required?: boolean;
  /**
   * Whether every character of the value counts, as in a password or a key. A comma then does not split a list. Other
   * values lose their quotation marks and surrounding white space.
   */
  readonly isExact?: boolean;
}

/** The declaration of a flag. Write it with `as const`, so that the parsed options get its field. */
export type OptionRow = readonly [
  name: string,
  kind: Option["kind"],
  fallback: string,
  help: string,
  extra?: Pick<Option, "letter" | "required" | "isExact">,
];

export const toOptions = (rows: readonly OptionRow[]): Option[] =>
  rows.map(([name, kind, fallback, help, extra]) => ({ name, kind, fallback, help, ...extra }));
