/** The histories and pieces in a store. */
import { createHash } from "node:crypto";
import { errorText, invariant } from "@quorate/base";
import type { Decrypter, Encrypter } from "age-encryption";
import { BackupError, isMissing, LockedPieceError, PieceError, StoreError } from "./errors.ts";
import { decodeEvents, encodeEvents, type Events } from "./format/events.ts";
import {
  digestOf,
  type EventsFacts,
  type EventsPiece,
  type History,
  type HistoryName,
  type Note,
  noteName,
  notesOf,
  parseHistoryName,
  pathOf,
  type Piece,
  type SnapshotFacts,
} from "./format/names.ts";
import { Listing, type ListingOptions } from "./format/listing.ts";
import type { Patience } from "./stores/s3-requests.ts";
import { decrypterOf, encrypterOf, pack, unpack } from "./format/packing.ts";
import { findLocation } from "./stores/aws-profile.ts";
import { FolderStore } from "./stores/folder.ts";
import type { Variables } from "./stores/location.ts";
import { type Chunks, joined, namesIn, type Store } from "./stores/store.ts";

const formatFile = "quorate-backup.json";
const formatVersion = 1;

export interface TargetOptions extends Patience {
  /** Public keys of age, to which new pieces are encrypted. */
  readonly recipients?: readonly string[];
  /** The content of a file with secret keys of age. */
  readonly identities?: string | undefined;
}

/** Checks the settings, and does not touch the target yet. @throws BackupError */
export async function openTarget(name: string, variables: Variables, options: TargetOptions = {}): Promise<Target> {
  const { recipients = [], identities } = options;
  const location = await findLocation(name, variables);
  const store =
    location.kind === "s3"
      ? new (await import("./stores/s3.ts")).S3Store(location, options)
      : new FolderStore(location.name);
  const encrypter = recipients.length === 0 ? undefined : await encrypterOf(recipients);
  return new Target(store, recipients, encrypter, identities === undefined ? undefined : await decrypterOf(identities));
}

export class Target {
  readonly store: Store;
  readonly recipients: readonly string[];
  readonly #encrypter: Encrypter | undefined;
  readonly #decrypter: Decrypter | undefined;

  constructor(store: Store, recipients: readonly string[] = [], encrypter?: Encrypter, decrypter?: Decrypter) {
    this.store = store;
    this.recipients = recipients;
    this.#encrypter = encrypter;
    this.#decrypter = decrypter;
  }

  /** Returns the histories that have pieces, the oldest first. */
  async histories(options: ListingOptions = {}): Promise<History[]> {
    const names = await namesIn(this.store, "");
    const folders = names.sort().flatMap((name) => parseHistoryName(name) ?? []);
    if (folders.length > 0 || names.includes(formatFile)) await this.#checkFormat(names.includes(formatFile));
    const histories: History[] = [];
    for (const folder of folders)
      histories.push(await this.history({ ...folder, notes: notesOf(folder.name, names) }, options));
    return histories.filter(({ pieces }) => pieces.length > 0).sort((a, b) => a.number - b.number);
  }

  /** Like `histories`. @throws BackupError if there is none. */
  async existingHistories(options: ListingOptions = {}): Promise<History[]> {
    const histories = await this.histories(options);
    if (histories.length > 0) return histories;
    throw new BackupError(`${this.store.name} has no backup`, "Name the same target as for `quoratectl backup run`.");
  }

  /** Lists the pieces again. */
  async history(folder: HistoryName & Pick<History, "notes">, options: ListingOptions = {}): Promise<History> {
    const listing = new Listing(folder.name, options);
    for await (const page of this.store.pages(folder.name)) listing.add(page);
    return { ...folder, ...listing.finish() };
  }

  writeNote(history: string, note: Note): Promise<void> {
    return this.store.write(noteName(history, note), [Buffer.from("\n")]);
  }

  async #checkFormat(exists: boolean): Promise<void> {
    const { store } = this;
    const version = /"format":\s*(\d+)/.exec(exists ? String(await joined(store.read(formatFile))) : "")?.[1];
    if (Number(version) === formatVersion) return;
    if (version !== undefined)
      throw new BackupError(`${store.name} has the unknown format ${version}`, "Use a newer release of Quorate.");
    throw new BackupError(
      `${formatFile} in ${store.name} is missing or damaged`,
      `If this release has written the backup, create that file with the text {"format":${formatVersion}}.`,
    );
  }

  /** Prepares the target for the first piece of a history. */
  async begin(history: string): Promise<void> {
    await this.store.makeFolder("");
    if (!(await namesIn(this.store, "")).includes(formatFile))
      await this.store.write(formatFile, [Buffer.from(`{"format":${formatVersion}}\n`)]);
    await this.store.makeFolder(history);
  }

  /** @param sha256 of the content. @returns the path of the piece. */
  async write(
    history: string,
    facts: SnapshotFacts | EventsFacts,
    content: Chunks,
    sha256: Uint8Array,
  ): Promise<string> {
    const path = pathOf({ ...facts, history, isEncrypted: this.#encrypter !== undefined }, sha256);
    await this.store.write(path, pack(content, this.#encrypter));
    return path;
  }

  async writeEvents(history: string, events: Events): Promise<EventsFacts & { readonly path: string }> {
    const first = events.revisions[0];
    const last = events.revisions.at(-1);
    invariant(first !== undefined && last !== undefined, "a piece has revisions");
    invariant(last.revision - first.revision + 1 === events.revisions.length, "a piece has no gaps");
    const facts: EventsFacts = {
      kind: "events",
      first: first.revision,
      firstMs: first.atMs,
      last: last.revision,
      lastMs: last.atMs,
      mark: digestOf(last.changes),
    };
    const content = encodeEvents(events);
    return {
      ...facts,
      path: await this.write(history, facts, [content], createHash("sha256").update(content).digest()),
    };
  }

  /** Yields the content of a piece. @throws PieceError, at the latest after the last chunk. */
  async *read(piece: Piece): AsyncGenerator<Uint8Array, void> {
    const { path, isEncrypted } = piece;
    if (isEncrypted && this.#decrypter === undefined)
      throw new BackupError(`${this.store.name} is encrypted`, "Name the file with the secret key in --identity.");
    const hash = createHash("sha256");
    try {
      for await (const chunk of unpack(this.store.read(path), isEncrypted ? this.#decrypter : undefined)) {
        hash.update(chunk);
        yield chunk;
      }
    } catch (error) {
      if (isMissing(error)) throw new PieceError(path, "is missing", true);
      if (error instanceof StoreError) throw error;
      const cause = errorText(error);
      if (cause.startsWith("no identity matched")) throw new LockedPieceError(path, "fits no key in --identity");
      throw new PieceError(path, `is cut or altered (${cause})`);
    }
    if (pathOf(piece, hash.digest()) !== path) throw new PieceError(path, "is cut or altered (wrong checksum)");
  }

  async readEvents(piece: EventsPiece): Promise<Events> {
    return decodeEvents(await joined(this.read(piece)), piece.first);
  }
}
