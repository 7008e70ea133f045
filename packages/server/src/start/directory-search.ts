/** Collects the facts for `ownDirectories`. */
import { isIP } from "node:net";
import { basename, resolve } from "node:path";
import { DiskError, InvariantError } from "@quorate/base";
import { storedMember } from "@quorate/member";
import { localAddresses, NodeClock, NodeDisk, realPath } from "@quorate/platform";
import { placesOf } from "../join/addresses.ts";
import { resolved } from "./address-search.ts";
import { notedDirectories } from "./directory-notes.ts";
import { isLoopback, isSameHost, type Place } from "./own-address.ts";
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
  if (addresses.some((address) => isLoopback(address) || localAddresses().includes(address)))
    return (typedPlaces ?? [stored]).some(({ port }) => port === stored.port) ? "here" : "elsewhere";
  return isIP(stored.host) === 0 && addresses.length > 0 ? "elsewhere" : "unknown";
}

/** Searches overlap when the machine chooses again. They take turns, or one would mistake the other's lock for that of a running member. */
let lastReading: Promise<unknown> = Promise.resolve();

export class DirectorySearch {
  /** Each directory is read once, because the lock of a reader could make the start of its member fail. */
  readonly #places: Map<string, Place | undefined> = new Map();

  /** Returns the absolute paths that may be meant. @param isByName opens no files of other members. */
  async find(question: DirectoryQuestion, isByName = false): Promise<string[]> {
    const { name, isNameDefault, contacts, walDir } = question;
    const near = namesIn(resolve()).flatMap((one) => (one.endsWith(suffix) ? resolve(one) : []));
    const candidates = new Map<string, Candidate>();
    for (const path of [...near, ...notedDirectories(contacts)].filter(hasFiles)) {
      const hasOwnName = isNameDefault ? isSameHost(name, basename(path, suffix)) : name === basename(path, suffix);
      if (candidates.has(realPath(path)) || (!hasOwnName && (isByName || !isNameDefault))) continue;
      const ran = hasOwnName ? "unknown" : await whereItRan(await this.#placeIn(path, walDir), question);
      candidates.set(realPath(path), { path, hasOwnName, ran, isInWorkingDirectory: near.includes(path) });
    }
    return ownDirectories([...candidates.values()]);
  }

  /** Undefined if another process uses the directory, or if no file names its member. */
  async #placeIn(dataDir: string, walDir: string | undefined): Promise<Place | undefined> {
    const key = `${dataDir} ${disk.fileIdentity(dataDir)}`;
    if (!this.#places.has(key)) {
      const ports = { disk, clock: new NodeClock(), lockWaitMs: 0 };
      const reading = lastReading.then(() => storedMember({ dataDir, walDir }, ports));
      lastReading = reading.catch(() => undefined);
      const stored = await reading.catch((error: unknown) => {
        if (error instanceof InvariantError) throw error;
        return undefined;
      });
      this.#places.set(key, placesOf(stored?.peerUrls)[0]);
    }
    return this.#places.get(key);
  }
}
