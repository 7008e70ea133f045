/**
 * Refuses a write with an unknown field that its caller may have meant. etcd drops such a field, so a transaction with
 * `compares` instead of `compare` overwrites a held key, and reports success.
 *
 * All other fields pass, because libraries send fillers and credentials in the body. So does a field with a zero value,
 * and one of a response that a script passes on.
 */
import { decodeDeleteRangeRequest, decodePutRequest } from "@quorate/api";
import { runAtOnce } from "@quorate/base";
import { checkDeleteRange, checkPut, checkTxn, decodeTxn } from "@quorate/state";
import { JsonError } from "./json-values.ts";
import { mayBeMeant, takesAnyField } from "./meant-fields.ts";
import type { Schema } from "./schema.ts";

/** A request in both of its forms. */
export interface GatewayRequest {
  readonly schema: Schema;
  readonly json: object;
  /** From `requestFromJson`. */
  readonly message: Uint8Array;
}

/** The further fields of a key in the response of a range. A script may change its value, and send it to a put. */
const fieldsOfKey: readonly string[] = ["create_revision", "mod_revision", "version"];

/** etcd refuses these requests without these fields. */
const requiredFields: Readonly<Record<string, readonly string[]>> = {
  AuthRoleGrantPermissionRequest: ["name", "perm"],
  AuthRoleRevokePermissionRequest: ["role"],
  AuthUserAddRequest: ["name"],
  AuthUserChangePasswordRequest: ["name"],
  MemberAddRequest: ["peerURLs"],
  MemberUpdateRequest: ["ID", "peerURLs"],
  ProclaimRequest: ["leader"],
};

/** JSON has a number of 64 bits as a text. */
const isZero = (value: unknown): boolean =>
  !value || value === "0" || (typeof value === "object" && Object.keys(value).length === 0);

const isPassedOn = (schema: Schema, json: object, name: string): boolean =>
  name === "header" ||
  (schema.name === "PutRequest" && fieldsOfKey.includes(name) && fieldsOfKey.every((field) => field in json));

function findMeantField(schema: Schema, json: object): { readonly name: string; readonly schema: Schema } | undefined {
  // A range in a transaction is a read.
  if (takesAnyField(schema) || schema.name === "RangeRequest") return undefined;
  for (const [name, value] of Object.entries(json) as [string, unknown][]) {
    if (isZero(value)) continue;
    const field = schema.byName.get(name);
    if (field === undefined && !isPassedOn(schema, json, name) && mayBeMeant(schema, name)) return { name, schema };
    if (field?.inner === undefined) continue;
    for (const item of [value].flat() as object[]) {
      const found = findMeantField(field.inner, item);
      if (found !== undefined) return found;
    }
  }
  return undefined;
}

/** Tells whether the handler refuses the request as it is. Programs match that error, because etcd has it too. */
function isRefusedAnyway({ schema, json, message }: GatewayRequest, txnOpsMax: number): boolean {
  if (schema.name === "PutRequest") return checkPut(decodePutRequest(message)) !== undefined;
  if (schema.name === "DeleteRangeRequest") return checkDeleteRange(decodeDeleteRangeRequest(message)) !== undefined;
  if (schema.name !== "TxnRequest") return (requiredFields[schema.name] ?? []).some((name) => !(name in json));
  const txn = runAtOnce(decodeTxn(message, txnOpsMax));
  return txn === undefined || runAtOnce(checkTxn(txn, txnOpsMax)) !== undefined;
}

/** @throws JsonError that names the field. */
export function refuseUnknownFields(request: GatewayRequest, txnOpsMax: number): void {
  const found = findMeantField(request.schema, request.json);
  if (found === undefined || isRefusedAnyway(request, txnOpsMax)) return;
  const known = found.schema.byNumber.flatMap((one) => one?.name ?? []).join(", ");
  throw new JsonError(`unknown field ${JSON.stringify(found.name)}; the fields in its place are: ${known}`);
}
