/** Reads the text of one setting as people type it, on the command line, in a variable or in the configuration file. */
import { cleanSetting, doubtfulPart, strayCharacters } from "@quorate/base";
import type { FlagDefinition } from "./definition.ts";
import type { Notice } from "./outcome.ts";

/** Returns the text that counts. */
export function meantText(flag: FlagDefinition, typed: string): string {
  return flag.isExact === true ? typed : cleanSetting(typed);
}

/**
 * Returns warnings about characters that were removed from a value, or that count although they look like a mistake.
 *
 * @param setting the flag, variable or key, as the operator wrote it.
 */
export function typingNotices(flag: FlagDefinition, typed: string, setting: string): Notice[] {
  const text = meantText(flag, typed);
  const stray = strayCharacters(typed);
  const kept = (flag.isExact === true ? stray : undefined) ?? doubtfulPart(text);
  const isOctal = ["int", "uint"].includes(flag.kind) && /^0\d/.test(text);
  const messages = [
    text !== typed && `the value of ${setting} has ${stray}; the member ignores these characters, but etcd does not`,
    kept !== undefined && `the value of ${setting} has ${kept}; this counts as a part of the value, as in etcd`,
    isOctal && `the value of ${setting} begins with 0, so it is an octal number, as in etcd`,
  ];
  return messages.filter((message) => message !== false).map((message) => ({ level: "warn", message, fields: {} }));
}
