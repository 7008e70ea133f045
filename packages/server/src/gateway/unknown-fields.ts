/**
 * Refuses a write with a field that its message lacks. etcd drops such a field, so a transaction with `compares` instead of
 * `compare` overwrites a held key, and reports success.
 *
 * A field passes where dropping it changes nothing: if it has a zero value, or belongs to a response that a script passes on.
 */
import { JsonError } from "./json-values.ts";
import { type Schema, schemaOf } from "./schema.ts";

/** The further fields of a response that is also a request: of a range, a grant, a lock and a campaign. All must be there. */
const passedOn: readonly (readonly [request: string, ...fields: string[]])[] = [
  ["PutRequest", "create_revision", "mod_revision", "version"],
  ["LeaseRevokeRequest", "header", "TTL"],
  ["UnlockRequest", "header"],
  ["ProclaimRequest", "header"],
  ["ResignRequest", "header"],
];

/** JSON has a number of 64 bits as a text. */
const isZero = (value: unknown): boolean =>
  !value || value === "0" || (typeof value === "object" && Object.keys(value).length === 0);

const isPassedOn = (schema: Schema, message: object, name: string): boolean =>
  passedOn.some(
    ([request, ...fields]) =>
      schemaOf(request) === schema && fields.includes(name) && fields.every((field) => field in message),
  );

/** @param message has passed `requestFromJson`. @throws JsonError that names the field. */
export function refuseUnknownFields(schema: Schema, message: object): void {
  for (const [name, value] of Object.entries(message) as [string, unknown][]) {
    const field = schema.byName.get(name);
    if (field === undefined) {
      if (isZero(value) || isPassedOn(schema, message, name)) continue;
      const known = schema.byNumber.flatMap((one) => one?.name ?? []).join(", ") || "none";
      throw new JsonError(`unknown field ${JSON.stringify(name.slice(0, 64))}; the fields in its place are: ${known}`);
    }
    // A range in a transaction is a read.
    if (field.inner === undefined || field.message === "RangeRequest" || value === null) continue;
    for (const item of [value].flat() as object[]) refuseUnknownFields(field.inner, item);
  }
}
