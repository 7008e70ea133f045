/** Calls a machine that runs no member yet. */
import { Fields, toJson } from "./card.ts";
import type { ClusterDirectory } from "../options.ts";

export const reachMs = 2000;

/** Returns why the machine with `token` does not answer at one of `urls`. Empty if it answers at all of them. */
export async function whyUnreachable(
  directory: ClusterDirectory,
  urls: readonly string[],
  token: string,
): Promise<string> {
  const reasons = await Promise.all(
    urls.map(async (url) => {
      const answer = await directory.identity([url], toJson({ applicant: {} }), reachMs);
      if (answer.kind === "closed") return `${url}: connection refused`;
      if (answer.kind === "silent" && !answer.error.startsWith("status "))
        return `${url}: ${answer.error.slice(0, 120)}`;
      const isItself =
        answer.kind === "answer" && Fields.parse(answer.body, (fields) => fields.text("token")) === token;
      return isItself ? "" : `${url}: another program answers there`;
    }),
  );
  return reasons.find((reason) => reason !== "") ?? "";
}
