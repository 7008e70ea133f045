/** Turns docs/client.md into the README of the client's package, which contains no other guide. */
import { join } from "node:path/posix";

/** Code comes first, so that text in it is never taken for a link. */
const codeOrLink = /^```.*?^```|`[^`\n]*`|\[([^\]\n]+)\]\(([^)\s]+)\)/gms;

/** Replaces each link to another file by its text and the place of that file in the package `quorate`. */
export function clientReadme(guide: string): string {
  return guide.replaceAll(codeOrLink, (whole, text: string | undefined, target: string | undefined) => {
    if (target === undefined || /^(#|[a-z]+:)/.test(target)) return whole;
    return `${text} (\`${join("docs", target.replace(/#.*/, ""))}\` in the package \`quorate\`)`;
  });
}
