/** The commands `cluster get` and `cluster set`. */
import { policyLines, type Setting } from "@quorate/api";
import { escapeControls } from "@quorate/base";
import { isUnsupported } from "@quorate/client";
import { CommandError, Exit } from "../io.ts";
import { asciiTable } from "../print/table.ts";
import type { CtlCommand } from "./command.ts";
import { type Context, toCommandError } from "./context.ts";

type Form = (settings: readonly Setting[]) => string;

const cellsOf = (settings: readonly Setting[]): string[][] =>
  settings.map(({ name, value }) => [name, value].map(escapeControls));

const forms: ReadonlyMap<string, Form> = new Map<string, Form>([
  [
    "simple",
    (settings) =>
      cellsOf(settings)
        .map((cells) => `${cells.join("=")}\n`)
        .join(""),
  ],
  ["table", (settings) => asciiTable(["NAME", "VALUE"], cellsOf(settings))],
  [
    "json",
    (settings) => {
      const pairs = settings.map(({ name, value }) => [name, name === "voters" ? Number(value) : value]);
      return `${JSON.stringify(Object.fromEntries(pairs))}\n`;
    },
  ],
]);

function formOf({ options }: Context): Form {
  const form = forms.get(options.writeOut);
  if (form === undefined)
    throw new CommandError(Exit.badFeature, "unsupported output format", "Use -w simple, table or json.");
  return form;
}

function explain(error: unknown): never {
  if (!isUnsupported(error)) throw toCommandError(error);
  const why = "The settings apply to members that run `quorate start`.";
  throw new CommandError(Exit.badFeature, "this member runs etcd, which has no settings", why);
}

const example = "Example: quoratectl cluster set voters=3 replace-after=5m leader-zone=none";

function toSetting(word: string): Setting {
  const at = word.indexOf("=");
  if (at < 1) throw new CommandError(Exit.badArgs, `${JSON.stringify(word)} is not NAME=VALUE`, example);
  return { name: word.slice(0, at), value: word.slice(at + 1) };
}

const get: CtlCommand = {
  path: ["cluster", "get"],
  usage: "[NAME...]",
  help: "Shows the settings by which the cluster chooses its voters and its leader, and compacts",
  options: [],
  async run(c) {
    const form = formOf(c);
    const all = await (await c.client()).membership.getSettings().catch(explain);
    const names = all.map(({ name }) => name);
    const unknown = c.args.find((name) => !names.includes(name));
    if (unknown !== undefined)
      throw new CommandError(
        Exit.badArgs,
        `${JSON.stringify(unknown)} is no setting`,
        `The settings are ${names.join(", ")}.`,
      );
    c.io.out(form(all.filter(({ name }) => c.args.length === 0 || c.args.includes(name))));
    return Exit.success;
  },
};

const set: CtlCommand = {
  path: ["cluster", "set"],
  usage: "<NAME=VALUE>...",
  help: "Changes settings: voters=1|3|5|7|9, replace-after=DURATION|never, leader-zone=ZONE|none, compact-near-quota=on|off",
  options: [],
  async run(c) {
    const form = formOf(c);
    if (c.args.length === 0) throw new CommandError(Exit.badArgs, "cluster set needs NAME=VALUE", example);
    const settings = c.args.map(toSetting);
    const client = await c.client();
    c.io.out(form(await client.membership.setSettings(settings).catch(explain)));
    // The settings are stored, even if the status fails.
    const { policy } = (await client.clusterStatus().catch(() => undefined)) ?? {};
    const hasNews = policy !== undefined && (policy.next !== "" || policy.notes.length > 0);
    if (hasNews) c.io.err(`${policyLines(policy).map(escapeControls).join("\n")}\n`);
    return Exit.success;
  },
};

export const clusterCommands: readonly CtlCommand[] = [get, set];
