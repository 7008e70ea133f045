/**
 * Keeps the commands in a refusal from reaching another store.
 *
 * A member names itself by its advertised URL. Behind a port mapping, that URL may lead to another store on this machine,
 * and a pasted `compaction` would delete the history there.
 */
import { splitAtCommands } from "@quorate/api";
import { type CallerOptions, Client, findForeignUrls } from "@quorate/client";

/** The command has failed already, so its error must not wait long. */
const timeoutMs = 1000;

export async function withoutForeignUrls(
  explanation: string,
  endpoints: readonly string[],
  optionsOf: () => Promise<CallerOptions>,
): Promise<string> {
  const advised = splitAtCommands(explanation)
    .flatMap((part) => (typeof part === "string" ? [] : part.flags))
    .flatMap(({ name, value }) => (name === "endpoints" ? value.split(",") : []));
  if (advised.every((url) => endpoints.some((endpoint) => url === endpoint || url.endsWith(`//${endpoint}`))))
    return explanation;
  const options = { ...(await optionsOf()), timeoutMs };
  const client = new Client(options);
  const { members } = await client.memberList(false).finally(() => client.close());
  const foreign = await findForeignUrls(options, members);
  if (foreign === undefined) return explanation;
  if (members.length === 1)
    return foreign.urls.reduce((text, url) => text.replaceAll(url, foreign.called), explanation);
  const warning = `From this machine, another store answers at ${foreign.urls.join()}.`;
  return `${explanation}\n${warning} In these commands, use the addresses at which you reach the members.`;
}
