import { type FieldSchema, messageSchemas } from "@quorate/api";

export interface Field extends FieldSchema {
  readonly inner: Schema | undefined;
  /** The names of an enum by their numbers. */
  readonly labels: ReadonlyMap<number, string>;
}

/** A message, prepared for both directions. */
export interface Schema {
  readonly name: string;
  readonly byNumber: (Field | undefined)[];
  /** By the name in the definition, and by its form in camel case. */
  readonly byName: Map<string, Field>;
}

const schemas: Map<string, Schema> = new Map();

export function schemaOf(name: string): Schema {
  const known = schemas.get(name);
  if (known !== undefined) return known;
  const schema: Schema = { name, byNumber: [], byName: new Map() };
  // A transaction contains itself.
  schemas.set(name, schema);
  for (const row of messageSchemas[name] ?? []) {
    const labels = new Map(Object.entries(row.values ?? {}).map(([label, value]) => [value, label]));
    const field = { ...row, labels, inner: row.message === undefined ? undefined : schemaOf(row.message) };
    schema.byNumber[row.no] = field;
    schema.byName.set(row.name, field).set(
      row.name.replace(/_(.)/g, (_all, letter: string) => letter.toUpperCase()),
      field,
    );
  }
  return schema;
}
