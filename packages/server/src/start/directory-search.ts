/** Collects the facts for `ownDirectories`. */
import { isIP } from "node:net";
import { basename, resolve } from "node:path";
import { DiskError, InvariantError } from "@quorate/base";
import { storedMember } from "@quorate/member";
import { localAddresses, NodeClock, NodeDisk, realPath } from "@quorate/platform";
import { placesOf } from "../network/url-defaults.ts";
import { resolved } from "./address-search.ts";
import { isSameName, lastNotes } from "./directory-notes.ts";
import { isLoopback, type Place, type ResolvedPlace } from "./own-address.ts";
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

/** Tells whether a directory has files of a member, or a promise to `quorate init`. */
export const hasFiles = (dataDir: string): boolean =>
  ["member/snap", "member/wal", "founding"].some((part) => namesIn(`${dataDir}/${part}`).length > 0);

export interface DirectoryQuestion {
  readonly name: string;
  readonly isNameDefault: boolean;
  readonly walDir: string | undefined;
  readonly contacts: readonly Place[];
  /** The peer URLs of this machine, if its flags have them. */
  readonly typedPlaces: readonly Place[] | undefined;
}

const isLocal = (address: string): boolean => isLoopback(address) || localAddresses().includes(address);

/** Tells whether the flags give this process exactly the stored host and port. Then no other member can use them. */
async function isOwnPlace(stored: Place, { contacts, typedPlaces }: DirectoryQuestion): Promise<boolean> {
  const isStored = ({ host, port }: Place): boolean => host === stored.host && port === stored.port;
  if (typedPlaces !== undefined) return typedPlaces.some(isStored);
  const here = (await Promise.all(contacts.map(resolved))).filter(({ addresses }) => addresses.some(isLocal));
  const leadsThere = ({ host, port, addresses }: ResolvedPlace): boolean =>
    port === stored.port && (host === stored.host || addresses.filter(isLocal).every((one) => one === stored.host));
  return here.length > 0 && here.every(leadsThere);
}

async function whereItRan(
  stored: Place | undefined,
  { contacts, typedPlaces }: DirectoryQuestion,
): Promise<Candidate["ran"]> {
  if (stored === undefined) return "elsewhere";
  if (isLoopback(stored.host))
    return (typedPlaces ?? contacts).some(({ host, port }) => isLoopback(host) && port === stored.port)
      ? "here"
      : "elsewhere";
  const { addresses } = await resolved(stored);
  if (addresses.some(isLocal))
    return (typedPlaces ?? [stored]).some(({ port }) => port === stored.port) ? "here" : "elsewhere";
  return isIP(stored.host) === 0 && addresses.length > 0 ? "elsewhere" : "unknown";
}

/** Another search holds the lock of a database for a moment. A running member holds it for longer than this. */
const lockWaitMs = 2000;

/** Undefined if no file names the member, or if `lock` is given and another process keeps the database. */
async function placeIn(
  dataDir: string,
  walDir: string | undefined,
  lock?: { readonly lockWaitMs: number },
): Promise<Place | undefined> {
  try {
    return placesOf((await storedMember({ dataDir, walDir }, { disk, clock: new NodeClock(), ...lock }))?.peerUrls)[0];
  } catch (error) {
    if (error instanceof InvariantError) throw error;
    return undefined;
  }
}

export class DirectorySearch {
  /** The stored peer URL of each directory. One that was in use stays excluded, also while its member restarts. */
  readonly #places: Map<string, Place | undefined> = new Map();

  /** Returns the directories that may be meant. @param isByName opens no files of other members. */
  async find(question: DirectoryQuestion, isByName = false): Promise<Candidate[]> {
    const { isNameDefault } = question;
    const near = namesIn(resolve())
      .filter((one) => one.endsWith(suffix))
      .map((one) => ({ path: resolve(one), name: basename(one, suffix), source: "working-directory" }) as const);
    const noted = lastNotes(question).map(
      (one) => ({ ...one, source: one.isLegacy ? "legacy-note" : "note" }) as const,
    );
    const candidates = new Map<string, Candidate>();
    for (const { path, name, source } of [...near, ...noted].filter((one) => hasFiles(one.path))) {
      const hasOwnName = isSameName(question, question.name, name);
      if (candidates.has(realPath(path)) || (!hasOwnName && (isByName || !isNameDefault))) continue;
      const found = { path, hasOwnName, source };
      candidates.set(realPath(path), { ...found, ran: hasOwnName ? "unknown" : await this.#locate(found, question) });
    }
    return ownDirectories([...candidates.values()]);
  }

  async #locate(found: Omit<Candidate, "ran">, question: DirectoryQuestion): Promise<Candidate["ran"]> {
    const key = `${found.path} ${disk.fileIdentity(found.path)}`;
    if (!this.#places.has(key)) this.#places.set(key, await placeIn(found.path, question.walDir));
    const stored = this.#places.get(key);
    const ran = await whereItRan(stored, question);
    // A lock on the directory of another machine could make the start of its member fail.
    if (ownDirectories([{ ...found, ran }]).length === 0) return ran;
    // Only a tool or an earlier process of this member can have locked its own directory. The start reports that.
    if (stored !== undefined && (await isOwnPlace(stored, question))) return ran;
    this.#places.set(key, await placeIn(found.path, question.walDir, { lockWaitMs }));
    return await whereItRan(this.#places.get(key), question);
  }
}
