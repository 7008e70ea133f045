/** A word without quotation marks that YAML reads as a number or a boolean, such as `010`, `1.10` or `no`. */
export class YamlWord {
  /** As it stands in the file. */
  readonly text: string;
  /** Integers keep all their digits. */
  readonly value: number | bigint | boolean;

  constructor(text: string, value: number | bigint | boolean) {
    this.text = text;
    this.value = value;
  }
}

/** A value of a configuration file. */
export type YamlValue = string | YamlWord | null | readonly YamlValue[] | YamlMap;
export type YamlMap = ReadonlyMap<string, YamlValue>;

/** The configuration file is invalid. */
export class YamlError extends Error {
  override readonly name = "YamlError";
}
