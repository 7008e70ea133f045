/** Finds the member that an argument means: by its name or by its ID. */
import type { Member } from "@quorate/api";
import { hexId, type MemberId, parseHexId, toMemberId } from "@quorate/base";
import { CommandError, Exit } from "../io.ts";
import { goQuote } from "../print/go-text.ts";
import type { Context } from "./context.ts";

/**
 * The fewest digits of a word that looks like an ID. IDs have 16 digits, minus any leading zeros. Shorter words such as
 * `db1` are more likely names.
 */
const idDigitsMin = 13;

/** Returns a line break, and a line that tells a member from the others. */
export function memberLine({ id, name, peerUrls }: Pick<Member, "id" | "name" | "peerUrls">): string {
  return `\n  ${hexId(id)}  ${name === "" ? "(no name until it starts)" : goQuote(name)}  ${peerUrls.join(",")}`;
}

/**
 * Returns the ID of the member that `word` means. It needs no quorum.
 *
 * @param toMessage turns Go's error for a malformed number into the message of etcdctl.
 * @throws CommandError if `word` means several members, or is neither a name nor a valid ID.
 */
export async function findMemberId(
  c: Context,
  word: string,
  toMessage = (why: string): string => why,
): Promise<MemberId> {
  const number = parseHexId(word.replace(/^0+(?=.)/, ""));
  const id = number === undefined ? undefined : toMemberId(number);
  if (id !== undefined && word.length >= idDigitsMin) return id;
  const { members } = await c.ask((await c.client()).memberList(false));
  const meant = members.filter((member) => member.id === id || (word !== "" && member.name === word));
  if (meant.length > 1) {
    const advice = meant.some((member) => member.id === id) ? "its ID, filled with zeros to 16 digits" : "its ID";
    const explanation = `Nothing was changed. Name one of these by ${advice}:${meant.map(memberLine).join("")}`;
    throw new CommandError(Exit.badArgs, `${goQuote(word)} means ${meant.length} members`, explanation);
  }
  // Pass an unknown ID on to the cluster, because this member list can be outdated.
  const found = meant[0]?.id ?? id;
  if (found !== undefined) return found;
  const why = /^[0-9a-fA-F]+$/.test(word) ? "value out of range" : "invalid syntax";
  throw new CommandError(
    Exit.badArgs,
    toMessage(`strconv.ParseUint: parsing ${goQuote(word)}: ${why}`),
    `No member has the name ${goQuote(word)}. Give the name or the ID of one of these:${members.map(memberLine).join("")}`,
  );
}
