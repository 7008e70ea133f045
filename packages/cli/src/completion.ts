/** Completion in shells. The scripts ask the tool itself, so they stay right after an upgrade. */
import { CommandError, Exit, type Io } from "./io.ts";
import { takesNext, wordsAt } from "./tool-help.ts";
import type { CommandShape, ToolShape } from "./tool-shape.ts";

/**
 * The first argument of a call from a completion script. The typed words follow, and then the unfinished word with a
 * colon before it.
 */
export const completionRequest = "__complete";

/** Returns the words that may follow, one on each line. Without any, the shell completes the names of files. */
export function completions<T extends CommandShape>(tool: ToolShape<T>, args: readonly string[]): string {
  const typed = args.slice(0, -1);
  // The script adds the colon, because some shells drop an empty argument.
  const begun = (args.at(-1) ?? "").replace(/^:/, "");
  const words = wordsAt(typed, tool).map((at) => typed[at]);
  const fitting = tool.commands.filter(({ path }) =>
    path.every((word, at) => at >= words.length || word === words[at]),
  );
  const options = [
    ...tool.options,
    ...fitting.flatMap(({ path, options: own }) => (path.length <= words.length ? own : [])),
  ];
  if (typed.at(-1) === "=" || takesNext(typed.at(-1) ?? "", options)) return "";
  const all = begun.startsWith("-")
    ? options.map(({ name }) => `--${name}`)
    : fitting.flatMap(({ path }) => path[words.length] ?? []);
  return [...new Set(all)].flatMap((word) => (word.startsWith(begun) ? `${word}\n` : [])).join("");
}

/** The script for each shell. */
const completionScripts = (tool: string): ReadonlyMap<string, string> =>
  new Map([
    [
      "bash",
      `# bash completion for ${tool}. Load it with: source <(${tool} completion bash)
_${tool}() {
  local typed
  read -ra typed <<< "\${COMP_LINE:0:COMP_POINT-\${#2}}"
  COMPREPLY=($("$1" ${completionRequest} "\${typed[@]:1}" ":$2" 2>/dev/null))
}
complete -o default -F _${tool} ${tool}
`,
    ],
    [
      "zsh",
      `#compdef ${tool}
# zsh completion for ${tool}. Load it with: source <(${tool} completion zsh)
_${tool}() {
  local -a found
  found=($("\${words[1]}" ${completionRequest} "\${(@)words[2,CURRENT-1]}" ":$PREFIX" 2>/dev/null))
  if (( $#found )); then compadd -a found; else _files; fi
}
if [[ $funcstack[1] == _${tool} ]]; then _${tool}; else compdef _${tool} ${tool}; fi
`,
    ],
    [
      "fish",
      `# fish completion for ${tool}. Load it with: ${tool} completion fish | source
function __${tool}_words
  set -l typed (commandline -opc)
  set -l begun (commandline -ct)
  set -l found ($typed[1] ${completionRequest} $typed[2..] ":$begun" 2>/dev/null)
  if set -q found[1]; printf '%s\\n' $found; else; __fish_complete_path "$begun"; end
end
complete -c ${tool} -f -a '(__${tool}_words)'
`,
    ],
    [
      "powershell",
      `# powershell completion for ${tool}. Load it with: ${tool} completion powershell | Out-String | Invoke-Expression
Register-ArgumentCompleter -Native -CommandName ${tool} -ScriptBlock {
  param($begun, $ast, $cursor)
  $typed = @($ast.CommandElements | Where-Object { $_.Extent.EndOffset -lt $cursor } | Select-Object -Skip 1 | ForEach-Object { "$_" })
  & ${tool} ${completionRequest} @typed ":$begun"
}
`,
    ],
  ]);

type Run = (context: { readonly io: Io; readonly args: readonly string[] }) => Promise<number>;

export const completionCommand = (tool: string): CommandShape & { readonly run: Run } => ({
  path: ["completion"],
  usage: "bash|zsh|fish|powershell",
  help: "Prints the script that completes commands and options in a shell",
  options: [],
  async run({ io, args }) {
    const script = completionScripts(tool).get(args.join(" "));
    if (script === undefined)
      throw new CommandError(Exit.error, "completion needs one of bash, zsh, fish and powershell");
    io.out(script);
    return Exit.success;
  },
});
