/** The flags that describe a membership change. */
import { settingItems } from "@quorate/base";
import type { Edit } from "@quorate/client";
import { CommandError, Exit } from "../io.ts";
import { goQuote } from "../print/go-text.ts";
import type { Context, ContextWith } from "./context.ts";

export const editOptions = [
  ["add", "list", "", "Add a voter: NAME=PEER_URL[@ZONE]. Each edit can be repeated"],
  ["add-learner", "list", "", "Add a learner, which has no vote: NAME=PEER_URL[@ZONE]"],
  ["remove", "list", "", "Remove a member, by name or ID"],
  ["promote", "list", "", "Give a learner a vote"],
  ["demote", "list", "", "Turn a voter into a learner"],
] as const;

/** @param items `NAME=URL[@ZONE]`. An item without a name is another URL of the member before it. */
function additions(action: "add" | "add-learner", items: readonly string[]): Edit[] {
  const found: { action: typeof action; member: string; peerUrls: string[]; zone: string }[] = [];
  for (const item of items) {
    const { name, url = "", zone } = /^(?:(?<name>[^=]*)=)?(?<url>[^@]*)(?:@(?<zone>.*))?$/s.exec(item)?.groups ?? {};
    if (name !== undefined) found.push({ action, member: name.trim(), peerUrls: [], zone: "" });
    const member = found.at(-1);
    if (member === undefined || zone?.trim() === "") {
      const form = "Write NAME=PEER_URL or NAME=PEER_URL@ZONE, for example m4=http://10.0.0.4:2380@c.";
      throw new CommandError(Exit.badArgs, `${goQuote(item)} does not describe a new member`, form);
    }
    member.peerUrls.push(url.trim().replace(/^(https?:\/\/[^/]+)\/$/, "$1"));
    member.zone = zone?.trim() ?? member.zone;
  }
  return found;
}

/** Returns the edits of `member plan` and `member apply`. */
export function editsOf({ args, options }: ContextWith<typeof editOptions>): Edit[] {
  const usage = "Give any number of --add NAME=PEER_URL[@ZONE], --add-learner, --remove NAME, --promote and --demote.";
  if (args[0] !== undefined) throw new CommandError(Exit.badArgs, `${goQuote(args[0])} belongs to no flag`, usage);
  // An unset shell variable must not turn a replacement into a removal.
  const empty = editOptions.find(([name]) => options.given(name) && options.get(name).length === 0);
  if (empty !== undefined) throw new CommandError(Exit.badArgs, `--${empty[0]} is empty`, usage);
  const edits = [
    ...additions("add", options.add),
    ...additions("add-learner", options.addLearner),
    ...(["remove", "promote", "demote"] as const).flatMap((action) =>
      options.get(action).map((member) => ({ action, member })),
    ),
  ];
  if (edits.length === 0) throw new CommandError(Exit.badArgs, "no edits are given", usage);
  return edits;
}

/** Returns the edits of `member replace OLD NEW=URL`. */
export function replacementEdits({ args }: Context): Edit[] {
  const [old = "", added = ""] = args;
  const edits = args.length === 2 && !old.includes("://") ? additions("add", settingItems(added)) : [];
  if (edits.length === 1) return [...edits, { action: "remove", member: old.trim() }];
  const example = "Example: `quoratectl member replace m3 m4=http://10.0.0.4:2380@c`.";
  throw new CommandError(
    Exit.badArgs,
    "member replace needs the old member, and then NAME=PEER_URL of the new one",
    example,
  );
}
