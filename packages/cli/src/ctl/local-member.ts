/** Collects the facts for `isOfNamedCluster`, and refuses a command for which two clusters are possible. */
import { type ClusterStatusResponse, shellWord } from "@quorate/api";
import { hexId } from "@quorate/base";
import { localAddresses } from "@quorate/platform";
import { addressesOf, isOnThisMachine, parseSeedPeers } from "@quorate/daemon/seed-peers";
import { CommandError, Exit } from "../io.ts";
import { type Context, toCommandError } from "./context.ts";
import { isOfNamedCluster, type LocalFacts } from "./local-decision.ts";
import { defaultClientUrl, type NamedPeers } from "./named-peers.ts";

interface Address {
  readonly host: string;
  readonly port: number;
}

/** Returns each name and address for a peer URL, or for a list of peers. A socket file has none. */
async function spellingsOf(list: string): Promise<Address[]> {
  try {
    const all = parseSeedPeers(list, /https:/i.test(list)).map(async ({ host, port }) =>
      [host, ...(await addressesOf(host))].map((one) => ({ host: one, port })),
    );
    return (await Promise.all(all)).flat();
  } catch {
    return [];
  }
}

const isNamedHere = ({ host }: Address): boolean => isOnThisMachine(host) || localAddresses().includes(host);
const isHere = ({ host }: Address): boolean => host.startsWith("127.") || localAddresses().includes(host);

async function factsOf(
  { header, members }: ClusterStatusResponse,
  named: readonly (readonly Address[])[],
): Promise<Omit<LocalFacts, "lacksKey">> {
  const self = members.find(({ id }) => id === header?.memberId);
  const ofMembers = members.flatMap((member) =>
    member.peerUrls.map(async (url) => {
      const spellings = await spellingsOf(url);
      // A copied member keeps the URL of its original. So the local member's URL counts only if it is on this machine.
      return member !== self || spellings.some(isHere) ? spellings : [];
    }),
  );
  const known = (await Promise.all([...ofMembers, spellingsOf(self?.contacts ?? "")])).flat();
  const isKnown = (a: Address): boolean => known.some((b) => a.host === b.host && a.port === b.port);
  const count = named.filter((spellings) => spellings.some(isKnown)).length;
  const knows = count === named.length ? "all" : count > 0 ? "some" : "none";
  return { clusterId: hexId(header?.clusterId ?? 0n), self, knows };
}

/**
 * Returns the endpoints for a command whose default endpoint does not refuse connections.
 *
 * @param list the value of `QUORATE_PEERS`. @throws CommandError that names both clusters.
 */
export async function localEndpoints(
  c: Context,
  list: string,
  peers: NamedPeers,
  lacksKey: boolean,
): Promise<readonly string[]> {
  const local = c.endpoints.join();
  const refusal = (finding: string, ...causes: readonly string[]): CommandError => {
    const advice = `Nothing was done. Choose a cluster with --peers ${shellWord(list)}, or with --endpoints ${local}.`;
    return new CommandError(Exit.error, `QUORATE_PEERS names ${list}, but ${finding}`, [...causes, advice].join("\n"));
  };
  const client = await c.statusClient();
  const [status, named] = await Promise.all([
    client.clusterStatus().catch(toCommandError),
    Promise.all(peers.urls.map(spellingsOf)),
  ]);
  if (status instanceof CommandError) {
    // The local member may be waiting, hang, or require a user. If QUORATE_PEERS names this machine, that address leads
    // to the named cluster in each case.
    const own = peers.urls.find((_, at) => named[at]?.some((one) => one.port === 2380 && isNamedHere(one)));
    if (own !== undefined && !lacksKey) return [defaultClientUrl(own)];
    throw refusal(
      `${local} may belong to another cluster`,
      `It does not tell: ${status.explanation ?? status.message}`,
    );
  }
  const facts = { ...(await factsOf(status, named)), lacksKey };
  const answers = await peers.ask((some) => facts.knows === "all" && isOfNamedCluster(facts, some));
  if (isOfNamedCluster(facts, answers)) return c.endpoints;
  throw refusal(`${local} belongs to another cluster, ${facts.clusterId}`);
}
