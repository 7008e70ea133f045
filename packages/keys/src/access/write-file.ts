/** Writes users and roles as sorted JSON or YAML. Each permission and each user has one line, for useful diffs. */
import { isUtf8 } from "node:buffer";
import type { Permission } from "@quorate/api";
import { jsonText, toBuffer } from "../quoting.ts";
import { byRange, permissionNames, rangeFields } from "./permissions.ts";
import type { AccessRules } from "./rules.ts";

/** @param word writes a text. */
function permissionLines(permissions: readonly Permission[], word: (text: string) => string): string[] {
  const keyValue = (key: Buffer): string =>
    isUtf8(key) ? word(key.toString()) : `{${word("base64")}: "${key.toString("base64")}"}`;
  return [...byRange(permissions).values()].map((one) => {
    const range = rangeFields(one).map(([name, key]) => `${word(name)}: ${keyValue(toBuffer(key))}`);
    return `{${word("permission")}: ${word(permissionNames[one.permType] ?? `${one.permType}`)}, ${range.join(", ")}}`;
  });
}

const userLines = ({ users }: AccessRules, word: (text: string) => string): string[] =>
  [...users].map(([name, roles]) => `${word(name)}: [${roles.map(word).join(", ")}]`);

function jsonBlock(brackets: "{}" | "[]", items: readonly string[]): string {
  return items.length === 0 ? brackets : `${brackets[0]}\n${items.join(",\n").replace(/^/gm, "  ")}\n${brackets[1]}`;
}

export function accessJson(rules: AccessRules): string {
  const roles = [...rules.roles].map(
    ([name, permissions]) => `${jsonText(name)}: ${jsonBlock("[]", permissionLines(permissions, jsonText))}`,
  );
  const sections = [`"roles": ${jsonBlock("{}", roles)}`, `"users": ${jsonBlock("{}", userLines(rules, jsonText))}`];
  return `${jsonBlock("{}", sections)}\n`;
}

/** Quotes each text that some parser of YAML could take for another type. */
const yamlWord = (text: string): string =>
  /^(?!(null|true|false|yes|no|on|off|y|n)$)[a-z/][\w./-]*$/i.test(text) ? text : jsonText(text);

const yamlBlock = (empty: "{}" | "[]", items: readonly string[]): string =>
  items.length === 0 ? ` ${empty}` : `\n${items.join("\n").replace(/^/gm, "  ")}`;

export function accessYaml(rules: AccessRules): string {
  const roles = [...rules.roles].map(([name, permissions]) => {
    const items = permissionLines(permissions, yamlWord).map((line) => `- ${line}`);
    return `${yamlWord(name)}:${yamlBlock("[]", items)}`;
  });
  return `roles:${yamlBlock("{}", roles)}\nusers:${yamlBlock("{}", userLines(rules, yamlWord))}\n`;
}
