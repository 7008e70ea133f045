/** The output of the commands for users and roles. */
import {
  type AuthRoleGetResponse,
  type AuthRoleListResponse,
  type AuthStatusResponse,
  type AuthUserGetResponse,
  type AuthUserListResponse,
  encodeAuthEnableResponse,
  encodeAuthRoleGetResponse,
  encodeAuthRoleListResponse,
  encodeAuthStatusResponse,
  encodeAuthUserGetResponse,
  encodeAuthUserListResponse,
  type Permission,
  PermissionType,
  type ResponseHeader,
} from "@quorate/api";
import { equalBytes, goQuoteBytes } from "@quorate/base";
import { type AuthChange, prefixEnd } from "@quorate/client";
import { bytesToText, textToBytes } from "../byte-text.ts";
import { goQuote } from "./go-text.ts";
import { JsonObject, jsonString } from "./json.ts";
import { headerJson } from "./messages.ts";
import type { Printout } from "./printer.ts";

/** One response in all formats. Texts may stand for any bytes, as in `byte-text.ts`. */
export interface AuthOutput {
  readonly header: ResponseHeader | undefined;
  readonly simple: string;
  readonly json: JsonObject;
  /** The lines after the header. Undefined if etcdctl does not support this format. */
  readonly fields?: string;
  readonly encoded: Uint8Array;
}

export const authPrintout = ({ header, simple, json, fields, encoded }: AuthOutput): Printout => ({
  simple: (w) => w.io.out(textToBytes(simple)),
  json: () => json.text(),
  fields:
    fields === undefined
      ? undefined
      : (w) => {
          w.header(header);
          w.io.out(fields);
        },
  protobuf: () => encoded,
});

const jsonOf = ({ header }: AuthChange): JsonObject => new JsonObject().object("header", headerJson(header));
const lines = (texts: readonly string[]): string => texts.map((text) => `${text}\n`).join("");

export const changeOutput = (r: AuthChange, text: string): AuthOutput => ({
  header: r.header,
  simple: `${text}\n`,
  json: jsonOf(r),
  fields: "",
  encoded: encodeAuthEnableResponse(r),
});

export const statusOutput = (r: AuthStatusResponse): AuthOutput => ({
  header: r.header,
  simple: `Authentication Status: ${r.enabled}\nAuthRevision: ${r.authRevision}\n`,
  json: jsonOf(r).bool("enabled", r.enabled).number("authRevision", r.authRevision),
  encoded: encodeAuthStatusResponse(r),
});

export const userOutput = (name: string, r: AuthUserGetResponse): AuthOutput => ({
  header: r.header,
  simple: `User: ${name}\n${["Roles:", ...r.roles].join(" ")}\n`,
  json: jsonOf(r).list("roles", r.roles.map(jsonString)),
  encoded: encodeAuthUserGetResponse(r),
});

export const usersOutput = (r: AuthUserListResponse): AuthOutput => ({
  header: r.header,
  simple: lines(r.users),
  json: jsonOf(r).list("users", r.users.map(jsonString)),
  encoded: encodeAuthUserListResponse(r),
});

export const rolesOutput = (r: AuthRoleListResponse): AuthOutput => ({
  header: r.header,
  simple: lines(r.roles),
  json: jsonOf(r).list("roles", r.roles.map(jsonString)),
  fields: `${['"Roles" :', ...r.roles.map(goQuote)].join(" ")}\n`,
  encoded: encodeAuthRoleListResponse(r),
});

/** Formats a range of more than one key. */
export function rangeText(key: Uint8Array, rangeEnd: Uint8Array): string {
  const end = bytesToText(rangeEnd);
  return `[${bytesToText(key)}, ${end === "\0" ? "<open ended>" : `${end})`}`;
}

function permissionText({ key, rangeEnd }: Permission): string {
  if (rangeEnd.length === 0) return `\t${bytesToText(key)}`;
  const isPrefix = key.length > 0 && equalBytes(prefixEnd(key), rangeEnd);
  return `\t${rangeText(key, rangeEnd)}${isPrefix ? ` (prefix ${bytesToText(key)})` : ""}`;
}

export function roleOutput(name: string, r: AuthRoleGetResponse): AuthOutput {
  const permitted = (type: number): string[] => {
    // etcd before 3.5 lists nothing for this role.
    if (name === "root" && r.perm.length === 0) return ["\t[, <open ended>"];
    return r.perm
      .filter(({ permType }) => permType === type || permType === PermissionType.READWRITE)
      .map(permissionText);
  };
  const perm = r.perm.map((p) =>
    new JsonObject().number("permType", p.permType).bytes("key", p.key).bytes("range_end", p.rangeEnd).text(),
  );
  return {
    header: r.header,
    simple: lines([
      `Role ${name}`,
      "KV Read:",
      ...permitted(PermissionType.READ),
      "KV Write:",
      ...permitted(PermissionType.WRITE),
    ]),
    json: jsonOf(r).list("perm", perm),
    fields: lines(
      r.perm.flatMap(({ permType, key, rangeEnd }) => [
        `"PermType" :  ${Object.keys(PermissionType)[permType] ?? permType}`,
        `"Key" : ${goQuoteBytes(key)}`,
        `"RangeEnd" : ${goQuoteBytes(rangeEnd)}`,
      ]),
    ),
    encoded: encodeAuthRoleGetResponse(r),
  };
}
