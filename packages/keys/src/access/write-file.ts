/** Writes users and roles as sorted JSON or YAML. Each permission and each user has one line, for useful diffs. */
import { isUtf8 } from "node:buffer";
import type { Permission } from "@quorate/api";
import type { ScalarTag } from "yaml";
import { jsonText, toBuffer } from "../quoting.ts";
import { byRange, permissionNames, rangeFields } from "./permissions.ts";
import type { AccessRules } from "./rules.ts";

type FileValue = string | { readonly base64: string };

const keyValue = (key: Buffer): FileValue => (isUtf8(key) ? key.toString() : { base64: key.toString("base64") });

function permissionObjects(permissions: readonly Permission[]): Record<string, FileValue>[] {
  return [...byRange(permissions).values()].map((one) => ({
    permission: permissionNames[one.permType] ?? `${one.permType}`,
    ...Object.fromEntries(rangeFields(one).map(([name, key]) => [name, keyValue(toBuffer(key))])),
  }));
}

function jsonLine(value: FileValue | Record<string, FileValue>): string {
  if (typeof value === "string") return jsonText(value);
  const fields = Object.entries(value).map(([name, field]) => `${jsonText(name)}: ${jsonLine(field)}`);
  return `{${fields.join(", ")}}`;
}

function jsonBlock(brackets: "{}" | "[]", items: readonly string[]): string {
  return items.length === 0 ? brackets : `${brackets[0]}\n${items.join(",\n").replace(/^/gm, "  ")}\n${brackets[1]}`;
}

export function accessJson(rules: AccessRules): string {
  const roles = [...rules.roles].map(
    ([name, permissions]) => `${jsonText(name)}: ${jsonBlock("[]", permissionObjects(permissions).map(jsonLine))}`,
  );
  const users = [...rules.users].map(([name, names]) => `${jsonText(name)}: [${names.map(jsonLine).join(", ")}]`);
  return `${jsonBlock("{}", [`"roles": ${jsonBlock("{}", roles)}`, `"users": ${jsonBlock("{}", users)}`])}\n`;
}

/** Quotes all but simple words. The library's own quotes would let characters through that control a terminal. */
const quotedText: ScalarTag = {
  tag: "tag:yaml.org,2002:str",
  default: true,
  identify: (value) => typeof value === "string" && !/^[a-z/][\w./-]*$/i.test(value),
  resolve: (text) => text,
  stringify: ({ value }) => jsonText(value),
};

export async function accessYaml(rules: AccessRules): Promise<string> {
  const { Document } = await import("../file/key-file-libraries.ts");
  const document = new Document(undefined, {
    // Other parsers take words such as `no` for booleans.
    compat: "yaml-1.1",
    customTags: (tags) => [quotedText, ...tags],
  });
  const line = (value: object): unknown => document.createNode(value, { flow: true });
  document.contents = document.createNode({
    roles: new Map([...rules.roles].map(([name, permissions]) => [name, permissionObjects(permissions).map(line)])),
    users: new Map([...rules.users].map(([name, roles]) => [name, line(roles)])),
  });
  return document.toString({ flowCollectionPadding: false, lineWidth: 0 });
}
