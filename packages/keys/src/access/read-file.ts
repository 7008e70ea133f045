/** Reads a file of users and roles. It refuses each field that it does not know, because that would have no effect. */
import type { Permission } from "@quorate/api";
import { compareBytes, emptyBytes } from "@quorate/base";
import { maybeBytesOf } from "../file/formats.ts";
import { readTrees } from "../file/read.ts";
import { type FileField, type FileNode, KeyFileError, utf8Of } from "../file/tree.ts";
import { jsonText } from "../quoting.ts";
import { rangeOfPrefix } from "../ranges.ts";
import { permissionNames, type PermittedRange, rangeId } from "./permissions.ts";
import { type AccessRules, root } from "./rules.ts";

const formatAdvice =
  "Write {roles: {app: [{permission: readwrite, prefix: app/}]}, users: {app: [app]}}, as `quoratectl auth export` does.";
/** The deepest value is a key in base64. */
const nesting = { depthMax: 5, advice: formatAdvice };
const openEnd = rangeOfPrefix(emptyBytes).rangeEnd;

function checkUnique<Item extends { readonly line: number }>(
  items: readonly Item[],
  idOf: (item: Item) => string,
  describe: (item: Item) => string,
): void {
  const lines = new Map<string, number>();
  for (const item of items) {
    const earlier = lines.get(idOf(item));
    if (earlier !== undefined)
      throw new KeyFileError(item.line, `${describe(item)} is repeated; line ${earlier} has it too`);
    lines.set(idOf(item), item.line);
  }
}

const checkUniqueNames = (fields: readonly FileField[]): void =>
  checkUnique(
    fields,
    ({ name }) => name,
    ({ name }) => `the name ${jsonText(name)}`,
  );

function fieldsOf(node: FileNode, what: string): readonly FileField[] {
  if (node.kind !== "object") throw new KeyFileError(node.line, `${what} must be an object`, formatAdvice);
  checkUniqueNames(node.fields);
  return node.fields;
}

function itemsOf({ name, line, value }: FileField, what: string): readonly FileNode[] {
  if (utf8Of(name, line).length === 0) throw new KeyFileError(line, "a name is empty");
  if (value.kind === "list") return value.items;
  const advice = "Write [] for an empty list. The file has no passwords; `quoratectl user passwd` sets them.";
  throw new KeyFileError(line, `${jsonText(name)} needs a list of ${what}`, advice);
}

function rangeOf(fields: readonly FileField[], line: number): PermittedRange {
  const sorted = fields.toSorted((a, b) => (a.name < b.name ? -1 : 1));
  const [key = emptyBytes, rangeEnd = emptyBytes] = sorted.map(({ name, value }) => {
    const bytes = maybeBytesOf(value);
    if (bytes === undefined)
      throw new KeyFileError(value.line, `${jsonText(name)} must be a text`, 'Write prefix: "" for all keys.');
    return bytes;
  });
  const form = sorted.map(({ name }) => name).join();
  if (form === "prefix") return rangeOfPrefix(key);
  if (form === "from-key") return { key: rangeOfPrefix(key).key, rangeEnd: openEnd };
  if (form !== "key" && form !== "key,range-end") {
    const problem = `a permission has the fields ${jsonText(fields.map(({ name }) => name))} for its keys`;
    throw new KeyFileError(line, problem, 'Give it either "prefix", "key", "from-key", or "key" and "range-end".');
  }
  if (key.length === 0) throw new KeyFileError(line, "a key is empty", 'Write prefix: "" for all keys.');
  if (form !== "key" && compareBytes(key, rangeEnd) >= 0)
    throw new KeyFileError(
      line,
      "a range is empty",
      '"range-end" must be greater than "key", and is not part of the range.',
    );
  return { key, rangeEnd };
}

function permissionOf(node: FileNode): Permission {
  const fields = fieldsOf(node, "a permission");
  const type = fields.find(({ name }) => name === "permission");
  const permType = permissionNames.indexOf(type?.value.kind === "text" ? type.value.bytes.toString() : "");
  if (permType < 0)
    throw new KeyFileError(node.line, 'the field "permission" must be read, write or readwrite', formatAdvice);
  return {
    permType,
    ...rangeOf(
      fields.filter((field) => field !== type),
      node.line,
    ),
  };
}

function permissionsOf(role: FileField): Permission[] {
  if (role.name === root)
    throw new KeyFileError(
      role.line,
      "the role root always has all permissions",
      'Leave it out of "roles". Users can have it nevertheless.',
    );
  const items = itemsOf(role, "permissions").map((item) => ({ line: item.line, permission: permissionOf(item) }));
  checkUnique(
    items,
    ({ permission }) => rangeId(permission),
    () => "a range of keys",
  );
  return items.map(({ permission }) => permission);
}

function rolesOf(user: FileField): string[] {
  const names = itemsOf(user, "roles").map((item) => {
    if (item.kind !== "text") throw new KeyFileError(item.line, "a role of a user must be a name", formatAdvice);
    return item.bytes.toString();
  });
  return [...new Set(names)];
}

/**
 * @param prunes the file must then have both sections, so that a forgotten one does not delete all users.
 * @throws KeyFileError
 */
export async function readAccessFile(bytes: Uint8Array, path: string, prunes: boolean): Promise<AccessRules> {
  const trees = await readTrees(bytes, path, nesting);
  if (trees.length === 0)
    throw new KeyFileError(undefined, "the input is empty", "The command that wrote it may have failed.");
  const sections = trees.flatMap((tree) => fieldsOf(tree, "the file"));
  const other = sections.find(({ name }) => name !== "roles" && name !== "users");
  if (other !== undefined)
    throw new KeyFileError(
      other.line,
      `the section ${jsonText(other.name)} is neither "roles" nor "users"`,
      formatAdvice,
    );
  const read = <Value>(section: string, valueOf: (field: FileField) => Value): Map<string, Value> => {
    const parts = sections.filter(({ name }) => name === section);
    if (prunes && parts.length === 0)
      throw new KeyFileError(
        undefined,
        `the file has no section "${section}", so --prune would delete all ${section}`,
        `If you want that, write "${section}": {}.`,
      );
    const fields = parts.flatMap(({ value }) => fieldsOf(value, `"${section}"`));
    checkUniqueNames(fields);
    return new Map(fields.map((field) => [field.name, valueOf(field)]));
  };
  return { roles: read("roles", permissionsOf), users: read("users", rolesOf) };
}
