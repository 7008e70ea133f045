/** Finds the arguments with which the `ExecStart=` of a unit runs a member. Source: "Command lines" in systemd.service(5). */
import { basename } from "node:path";

type Variables = Readonly<Record<string, string>>;

export interface UnitCommand {
  /** The words after the program. */
  readonly args: readonly string[];
  /** The variables that the line reads, such as `DAEMON_ARGS`. */
  readonly usedVariables: readonly string[];
}

const memberProgram = /^(etcd|quorate)(-v?[\d.]+|\.mjs)?$/;
/** These run the rest of their line on this machine, unlike a runtime for containers. */
const wrappers = new Set(["chrt", "env", "exec", "ionice", "nice", "node", "numactl", "taskset"]);
const quotedPart = /"((?:[^"\\]|\\.)*)"|'([^']*)'/g;
/** Stands for a space within a word. No argument can have this character. */
const keptSpace = "\0";

const unquoted = (double: string | undefined, single: string | undefined): string =>
  single ?? double?.replaceAll(/\\(["\\])/g, "$1") ?? "";

/** Splits at spaces outside quotation marks, and removes the marks. */
const splitWords = (text: string): string[] =>
  (text.match(/(?:"(?:[^"\\]|\\.)*"|'[^']*'|\S)+/g) ?? []).map((word) =>
    word.replaceAll(quotedPart, (_, double?: string, single?: string) => unquoted(double, single)),
  );

/**
 * Splits the command of `systemctl show`, which has replaced specifiers such as `%H`, but has dropped the quotation marks.
 *
 * @param unitText the output of `systemctl cat`, which still has the marks.
 */
export function shownWords(shown: string, unitText: string): string[] {
  const lines = unitText
    .replaceAll(/^\s*[#;].*\n/gm, "")
    .replaceAll("\\\n", " ")
    .split("\n");
  const line = lines.findLast((one) => /^\s*ExecStart\s*=/.test(one)) ?? "";
  let marked = shown;
  for (const [, double, single] of line.matchAll(quotedPart)) {
    const pattern = unquoted(double, single)
      .split(/%./)
      .map((part) => RegExp.escape(part))
      .join("\\S*?");
    marked = marked.replace(new RegExp(pattern), (part) => part.replaceAll(" ", keptSpace));
  }
  return marked.split(" ").map((word) => word.replaceAll(keptSpace, " "));
}

/** systemd splits `$NAME` into words if it stands alone, and replaces `${NAME}` within a word. */
function expand(word: string, variables: Variables): string[] {
  const [, alone] = /^\$(\w+)$/.exec(word) ?? [];
  if (alone !== undefined) return splitWords(variables[alone] ?? "");
  return [
    word.replaceAll(/\$(?:\$|\{(\w+)\})/g, (_, name?: string) => (name === undefined ? "$" : (variables[name] ?? ""))),
  ];
}

/** Returns the words of a script that is one plain command. Go's `GOMAXPROCS=$(nproc)` before it has no effect here. */
function wordsOfScript(script: string, variables: Variables): string[] {
  const command = script.replace(/^\s*GOMAXPROCS=\S+/, "");
  if (/[;&|<>()`\n]|\$(?!\w|\{\w+\})/.test(command)) return [];
  return splitWords(command.replaceAll(/\$\{?(\w+)\}?/g, (_, name: string) => variables[name] ?? ""));
}

/** Returns undefined if the line runs a script or a container, which may change the settings. */
export function unitCommandOf(words: readonly string[], variables: Variables): UnitCommand | undefined {
  const expanded = words.flatMap((word) => expand(word, variables));
  const [program = "", option = "", script = ""] = expanded;
  const isShell = /^(ba|da)?sh$/.test(basename(program)) && /^-e?c$/.test(option) && expanded.length === 3;
  const line = isShell ? wordsOfScript(script, variables) : expanded;
  const at = line.findIndex((word) => memberProgram.test(basename(word)));
  const before = line.slice(0, at);
  if (at < 0 || (at > 0 && !wrappers.has(basename(before[0] ?? "")))) return undefined;
  if (before.some((word) => /^(ETCD|QUORATE)_/.test(word))) return undefined;
  return { args: line.slice(at + 1), usedVariables: words.join(" ").match(/(?<=\$\{?)\w+/g) ?? [] };
}
