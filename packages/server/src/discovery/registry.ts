/**
 * Finds the first members of a cluster in the keys of another cluster, as etcd 3.6 does. Below `/_etcd/registry/TOKEN/`,
 * `_config/size` has their number, and each one writes `NAME=PEER_URL` to `members/ID`. The oldest keys count.
 */
import { decodeKeyValue, SortOrder, SortTarget } from "@quorate/api";
import { type Logger, utf8Decode, utf8Encode } from "@quorate/base";
import { type Client, prefixEnd } from "@quorate/client";
import { BootError } from "@quorate/datadir";

export interface Registrant {
  readonly token: string;
  /** In hexadecimal. */
  readonly id: string;
  readonly name: string;
  readonly peerUrls: readonly string[];
}

type Registry = Pick<Client, "range" | "put" | "watch">;

async function readSize(client: Registry, key: string): Promise<number> {
  const [kv] = (await client.range({ key: utf8Encode(key) })).kvs;
  const text = kv && utf8Decode(decodeKeyValue(kv).value).trim();
  if (text !== undefined && /^[1-9]\d{0,2}$/.test(text)) return Number(text);
  const problem = text === undefined ? "size key not found" : "size key is bad";
  throw new BootError(
    `discovery: ${problem}; check --discovery-token, or put the number of members into the key ${key} there`,
  );
}

/** Registers this member, and waits for the others. Returns the text for `--initial-cluster`. May be repeated. */
export async function clusterFromRegistry(
  client: Registry,
  { token, id, name, peerUrls }: Registrant,
  logger: Logger,
): Promise<string> {
  const root = `/_etcd/registry/${token}/`.replace(/\/+/g, "/");
  const size = await readSize(client, `${root}_config/size`);
  const key = utf8Encode(`${root}members/`);
  const ownKey = `${root}members/${id}`;
  const range = { key, rangeEnd: prefixEnd(key) };
  const entry = peerUrls.map((url) => `${name}=${url}`).join(",");
  for (;;) {
    const { header, kvs } = await client.range({
      ...range,
      sortTarget: SortTarget.CREATE,
      sortOrder: SortOrder.ASCEND,
    });
    const members = kvs
      .map(decodeKeyValue)
      .map((kv) => ({ isOwn: utf8Decode(kv.key) === ownKey, text: utf8Decode(kv.value).trim() }))
      .filter(({ text }) => text.includes("="))
      .slice(0, size);
    const namesake = members.find(({ isOwn, text }) => !isOwn && text.startsWith(`${name}=`));
    const own = members.find(({ isOwn }) => isOwn);
    if (own === undefined && members.length === size) {
      throw new BootError(
        `discovery: cluster is full: it has ${size} members. Use 'quorate join' to add one, or a new --discovery-token for a new cluster`,
      );
    }
    if (namesake !== undefined)
      throw new BootError(`discovery: another member has registered as ${namesake.text}; choose another --name`);
    if (own?.text !== entry) await client.put({ key: utf8Encode(ownKey), value: utf8Encode(entry) });
    else if (members.length === size) return members.map(({ text }) => text).join(",");
    else {
      logger.log("info", "waiting for peers from discovery service", {
        clusterSize: size,
        "found-peers": members.length,
      });
      for await (const { events } of client.watch({ ...range, startRevision: (header?.revision ?? 0) + 1 }))
        if (events.length > 0) break;
    }
  }
}
