import { shellWord } from "@quorate/api";
import { goQuote } from "./go-text.ts";

/** Returns `NAME="value"` as etcdctl prints it, unless a shell would expand something between these quotes. */
export const assignment = (name: string, value: string): string =>
  `${name}=${/[$`!]/.test(value) ? shellWord(value) : goQuote(value)}`;
