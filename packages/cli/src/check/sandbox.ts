/**
 * Decides which paths a unit keeps from its process. The check runs outside the unit, so it cannot try them.
 *
 * Each setting is a rule for a folder, and the rule for the deepest folder above a path counts. Source: systemd.exec(5).
 */

/** `open`: the permissions of the file decide. `private`: the process sees an empty folder of its own. */
type Access = "open" | "read-only" | "hidden" | "private";

export interface PathRule {
  readonly path: string;
  readonly access: Access;
  /** The setting that makes the rule, as the unit has it. */
  readonly setting: string;
}

/** Returns the value of a property of the unit, or an empty text. */
type Property = (name: string) => string;

const homes = ["/home", "/root", "/run/user"];
const systemFolders: Readonly<Record<string, readonly string[]>> = {
  yes: ["/usr", "/boot", "/efi"],
  full: ["/usr", "/boot", "/efi", "/etc"],
  strict: ["/"],
};
const managedFolders = {
  StateDirectory: "/var/lib",
  LogsDirectory: "/var/log",
  CacheDirectory: "/var/cache",
  RuntimeDirectory: "/run",
} as const;

export const isBelow = (path: string, folder: string): boolean => folder === "/" || `${path}/`.startsWith(`${folder}/`);

const itemsOf = (list: string): string[] =>
  [...list.matchAll(/"([^"]*)"|\S+/g)].map(([word, quoted]) => (quoted ?? word).replace(/^[-+]+/, ""));

/** Returns the folders that systemd creates for the user of the unit, or mounts from elsewhere. */
export function providedFolders(property: Property): string[] {
  const managed = Object.entries(managedFolders).flatMap(([name, root]) =>
    itemsOf(property(name)).map((item) => `${root}/${item}`),
  );
  return [...managed, ...itemsOf(property("BindPaths")).map((item) => item.split(":")[1] ?? item)];
}

/** Of two rules for the same folder, the later one counts. */
export function pathRulesOf(property: Property): PathRule[] {
  const rules = (name: string, access: Access, paths: readonly string[]): PathRule[] =>
    paths.map((path) => ({ path, access, setting: `${name}=${property(name)}` }));
  const listed = (name: string, access: Access): PathRule[] => rules(name, access, itemsOf(property(name)));
  const isOn = (name: string): boolean => !["", "no"].includes(property(name));
  const homeAccess = !isOn("ProtectHome") ? "open" : property("ProtectHome") === "read-only" ? "read-only" : "hidden";
  return [
    ...rules("ProtectSystem", "read-only", systemFolders[property("ProtectSystem")] ?? []),
    ...rules("ProtectSystem", "open", ["/dev", "/proc", "/sys"]),
    ...rules("ProtectHome", homeAccess, homes),
    ...rules("PrivateTmp", "private", isOn("PrivateTmp") ? ["/tmp", "/var/tmp"] : []),
    ...rules(
      "BindReadOnlyPaths",
      "read-only",
      itemsOf(property("BindReadOnlyPaths")).map((item) => item.split(":")[1] ?? item),
    ),
    ...listed("ReadWritePaths", "open"),
    ...rules("ReadWritePaths", "open", providedFolders(property)),
    ...listed("ReadOnlyPaths", "read-only"),
    ...listed("InaccessiblePaths", "hidden"),
  ];
}

/** @param path absolute, and without links. @returns the setting that forbids this use, and what to do. */
export function whyForbidden(rules: readonly PathRule[], path: string, use: "read" | "write"): string | undefined {
  const above = rules.filter((rule) => isBelow(path, rule.path));
  const rule = above.toSorted((a, b) => a.path.length - b.path.length).at(-1);
  if (rule === undefined || rule.access === "open") return undefined;
  if (rule.access === "read-only")
    return use === "read"
      ? undefined
      : `the unit has ${rule.setting}, which makes ${rule.path} read-only; choose another path, or add its folder to ReadWritePaths=`;
  if (rule.access === "private" && use === "write") return undefined;
  return `the unit has ${rule.setting}, which hides ${rule.path}; choose another path`;
}
