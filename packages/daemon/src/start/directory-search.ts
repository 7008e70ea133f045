/** Collects the facts for `ownDirectories`. */
import { isIP } from "node:net";
import { basename, resolve } from "node:path";
import { DiskError, InvariantError } from "@quorate/base";
import { hasMemberFiles, type HostPort } from "@quorate/machine";
import { storedMember } from "@quorate/datadir";
import { localAddresses, NodeClock, NodeDisk, realPath } from "@quorate/platform";
import { tcpUrlsOf } from "@quorate/server";
import { resolved } from "./address-search.ts";
import { isSameName, lastNotes } from "./directory-notes.ts";
import { isLoopback, type ResolvedHost } from "./own-address.ts";
import { type Candidate, ownDirectories } from "./own-directory.ts";

const suffix = ".etcd";
const disk = new NodeDisk();

function namesIn(path: string): string[] {
  try {
    return disk.list(path);
  } catch (error) {
    if (error instanceof DiskError) return [];
    throw error;
  }
}

export interface DirectoryQuestion {
  readonly name: string;
  readonly isNameDefault: boolean;
  readonly walDir: string | undefined;
  readonly seedPeers: readonly HostPort[];
  /** The peer URLs of this machine, if its flags have them. */
  readonly typedUrls: readonly HostPort[] | undefined;
}

const isLocal = (address: string): boolean => isLoopback(address) || localAddresses().includes(address);

/** Tells whether the flags give this process exactly the stored host and port. Then no other member can use them. */
async function isOwnAddress(stored: HostPort, { seedPeers, typedUrls }: DirectoryQuestion): Promise<boolean> {
  const isStored = ({ host, port }: HostPort): boolean => host === stored.host && port === stored.port;
  if (typedUrls !== undefined) return typedUrls.some(isStored);
  const here = (await Promise.all(seedPeers.map(resolved))).filter(({ addresses }) => addresses.some(isLocal));
  const leadsThere = ({ host, port, addresses }: ResolvedHost): boolean =>
    port === stored.port && (host === stored.host || addresses.filter(isLocal).every((one) => one === stored.host));
  return here.length > 0 && here.every(leadsThere);
}

async function whereItRan(
  stored: HostPort | undefined,
  { seedPeers, typedUrls }: DirectoryQuestion,
): Promise<Candidate["ran"]> {
  if (stored === undefined) return "elsewhere";
  if (isLoopback(stored.host))
    return (typedUrls ?? seedPeers).some(({ host, port }) => isLoopback(host) && port === stored.port)
      ? "here"
      : "elsewhere";
  const { addresses } = await resolved(stored);
  if (addresses.some(isLocal))
    return (typedUrls ?? [stored]).some(({ port }) => port === stored.port) ? "here" : "elsewhere";
  return isIP(stored.host) === 0 && addresses.length > 0 ? "elsewhere" : "unknown";
}

/** Another search holds the lock of a database for a moment. A running member holds it for longer than this. */
const lockWaitMs = 2000;

/** Undefined if no file names the member, or if `lock` is given and another process keeps the database. */
async function storedUrlIn(
  dataDir: string,
  walDir: string | undefined,
  lock?: { readonly lockWaitMs: number },
): Promise<HostPort | undefined> {
  try {
    return tcpUrlsOf((await storedMember({ dataDir, walDir }, { disk, clock: new NodeClock(), ...lock }))?.peerUrls)[0];
  } catch (error) {
    if (error instanceof InvariantError) throw error;
    return undefined;
  }
}

export class DirectorySearch {
  /** The stored peer URL of each directory. One that was in use stays excluded, also while its member restarts. */
  readonly #storedUrls: Map<string, HostPort | undefined> = new Map();

  /** Returns the directories that may be meant. @param isByName opens no files of other members. */
  async find(question: DirectoryQuestion, isByName = false): Promise<Candidate[]> {
    const { isNameDefault } = question;
    const near = namesIn(resolve())
      .filter((one) => one.endsWith(suffix))
      .map((one) => ({ path: resolve(one), name: basename(one, suffix), source: "working-directory" }) as const);
    const noted = lastNotes(question).map((one) => ({ ...one, source: "note" }) as const);
    const candidates = new Map<string, Candidate>();
    for (const { path, name, source } of [...near, ...noted].filter((one) => hasMemberFiles(disk, one.path))) {
      const hasOwnName = isSameName(question, question.name, name);
      if (candidates.has(realPath(path)) || (!hasOwnName && (isByName || !isNameDefault))) continue;
      const found = { path, hasOwnName, source };
      candidates.set(realPath(path), { ...found, ran: hasOwnName ? "unknown" : await this.#locate(found, question) });
    }
    return ownDirectories([...candidates.values()]);
  }

  async #locate(found: Omit<Candidate, "ran">, question: DirectoryQuestion): Promise<Candidate["ran"]> {
    const key = `${found.path} ${disk.fileIdentity(found.path)}`;
    if (!this.#storedUrls.has(key)) this.#storedUrls.set(key, await storedUrlIn(found.path, question.walDir));
    const stored = this.#storedUrls.get(key);
    const ran = await whereItRan(stored, question);
    // A lock on the directory of another machine could make the start of its member fail.
    if (ownDirectories([{ ...found, ran }]).length === 0) return ran;
    // Only a tool or an earlier process of this member can have locked its own directory. The start reports that.
    if (stored !== undefined && (await isOwnAddress(stored, question))) return ran;
    this.#storedUrls.set(key, await storedUrlIn(found.path, question.walDir, { lockWaitMs }));
    return await whereItRan(this.#storedUrls.get(key), question);
  }
}
