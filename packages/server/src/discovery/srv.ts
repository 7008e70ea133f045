/** Finds the first members of a cluster in the SRV records of a domain. */
import type { SrvRecord } from "node:dns";
import { errorText, findFastest } from "@quorate/base";
import { BootError } from "@quorate/datadir";

export interface SrvSearch {
  readonly domain: string;
  /** Suffix of the names of the services. Empty for none. */
  readonly serviceName: string;
  readonly name: string;
  readonly peerUrls: readonly string[];
}

export interface SrvTools {
  /** Returns the names that DNS is asked for, in order: the name itself, and the name in each search domain. */
  completeNames(name: string): readonly string[];
  resolveSrv(name: string): Promise<readonly SrvRecord[]>;
  /** Tells whether two URLs have the same scheme, address and port. */
  isSame(a: string, b: string): Promise<boolean>;
}

async function urlsOf(scheme: string, service: string, tools: SrvTools): Promise<string[]> {
  try {
    return (await tools.resolveSrv(service)).map(({ name, port }) => `${scheme}://${name.replace(/\.$/, "")}:${port}`);
  } catch (error) {
    if (["ENOTFOUND", "ENODATA"].includes((error as NodeJS.ErrnoException).code ?? "")) return [];
    // With only a part of the records, this member would bootstrap a second cluster.
    throw new BootError(`error querying DNS SRV records for ${service}: ${errorText(error)} (--discovery-srv)`, {
      cause: error,
    });
  }
}

const secureOf = (plain: string): string => plain.replace("_etcd-server", "$&-ssl");

/**
 * Returns the URLs of both schemes, from the first search domain in which DNS answers for both and has a record. A
 * failure in another domain does not matter then.
 */
async function searchUrls(suffix: string, tools: SrvTools): Promise<string[]> {
  const plain = `_etcd-server${suffix}`;
  const failures: unknown[] = [];
  for (const name of tools.completeNames(plain)) {
    const lists = await Promise.all([urlsOf("https", secureOf(name), tools), urlsOf("http", name, tools)]).catch(
      (error: unknown) => void failures.push(error),
    );
    const urls = new Set(lists?.flat());
    if (urls.size > 0) return [...urls].sort();
  }
  if (failures.length > 0) throw failures[0];
  throw new BootError(`DNS has no SRV records ${secureOf(plain)} or ${plain} (--discovery-srv)`);
}

/** Returns the text for `--initial-cluster`. The other members have numbers as names, until they tell their own. */
export async function clusterFromSrv(
  { domain, serviceName, name, peerUrls }: SrvSearch,
  tools: SrvTools,
): Promise<string> {
  const urls = await searchUrls(`${serviceName === "" ? "" : `-${serviceName}`}._tcp.${domain}`, tools);
  let own = urls.filter((url) => peerUrls.includes(url));
  if (own.length < peerUrls.length) {
    const matches = await Promise.all(
      peerUrls.map((peerUrl) => findFastest(urls, (url) => tools.isSame(url, peerUrl))),
    );
    own = urls.filter((url) => matches.includes(url));
  }
  if (own.length === 0) {
    throw new BootError(
      `cannot find local etcd member "${name}" in SRV records: they have ${urls.join(",")}, but --initial-advertise-peer-urls is ${peerUrls.join(",")}`,
    );
  }
  const numbers = Array.from(urls, (_url, at) => String(at)).filter((number) => number !== name);
  return urls.map((url) => `${own.includes(url) ? name : numbers.shift()}=${url}`).join(",");
}
