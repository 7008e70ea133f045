/** The timelines and segments in a store. */
import { createHash, randomBytes } from "node:crypto";
import { errorText, invariant } from "@quorate/base";
import type { Decrypter, Encrypter } from "age-encryption";
import { BackupError, isMissingFile, LockedSegmentError, SegmentError, StoreError } from "./errors.ts";
import { decodeEvents, encodeEvents, type Events } from "./format/events.ts";
import {
  type EventsFacts,
  type EventsSegment,
  type Timeline,
  type TimelineName,
  type TimelineNote,
  noteName,
  notesOf,
  parseTimelineName,
  pathOf,
  type Segment,
  type SnapshotFacts,
} from "./format/names.ts";
import { Marks, plainMarks } from "./format/marks.ts";
import { SegmentListing, type ListingOptions } from "./format/listing.ts";
import type { RetryWindow } from "./stores/s3-requests.ts";
import { decrypterOf, encrypterOf, pack, unpack } from "./format/packing.ts";
import { findLocation } from "./stores/aws-profile.ts";
import { FolderStore } from "./stores/folder.ts";
import type { Variables } from "./stores/location.ts";
import { type Chunks, concatChunks, namesIn, type ObjectStore } from "./stores/store.ts";

const formatFile = "quorate-backup.json";
const formatVersion = 1;

export interface TargetOptions extends RetryWindow {
  /** Public keys of age, to which new segments are encrypted. */
  readonly recipients?: readonly string[];
  /** For the marks of encrypted segments. The default is a random one. */
  readonly secret?: Uint8Array | undefined;
  /** The content of a file with secret keys of age. */
  readonly identities?: string | undefined;
}

/** Checks the settings, and does not touch the target yet. @throws BackupError */
export async function openTarget(
  name: string,
  variables: Variables,
  options: TargetOptions = {},
): Promise<BackupTarget> {
  const { recipients = [], identities } = options;
  const location = await findLocation(name, variables);
  const store =
    location.kind === "s3"
      ? new (await import("./stores/s3.ts")).S3Store(location, options)
      : new FolderStore(location.name);
  const encrypter = recipients.length === 0 ? undefined : await encrypterOf(recipients);
  return new BackupTarget(
    store,
    recipients,
    encrypter,
    identities === undefined ? undefined : await decrypterOf(identities),
    options.secret,
  );
}

export class BackupTarget {
  readonly store: ObjectStore;
  readonly recipients: readonly string[];
  readonly marks: Marks;
  readonly #encrypter: Encrypter | undefined;
  readonly #decrypter: Decrypter | undefined;

  constructor(
    store: ObjectStore,
    recipients: readonly string[] = [],
    encrypter?: Encrypter,
    decrypter?: Decrypter,
    secret?: Uint8Array,
  ) {
    this.store = store;
    this.recipients = recipients;
    this.marks = encrypter === undefined ? plainMarks : new Marks(secret ?? randomBytes(32));
    this.#encrypter = encrypter;
    this.#decrypter = decrypter;
  }

  /** Returns the timelines that have segments, the oldest first. */
  async timelines(options: ListingOptions = {}): Promise<Timeline[]> {
    const names = await namesIn(this.store, "");
    const folders = names.sort().flatMap((name) => parseTimelineName(name) ?? []);
    const timelines: Timeline[] = [];
    for (const folder of folders)
      timelines.push(await this.timeline({ ...folder, notes: notesOf(folder.name, names) }, options));
    // SeaweedFS still lists a folder whose files were deleted.
    const filled = timelines.filter(({ segments }) => segments.length > 0);
    if (filled.length > 0 || names.includes(formatFile)) await this.#checkFormat(names.includes(formatFile));
    return filled.sort((a, b) => a.number - b.number);
  }

  /** Like `timelines`. @throws BackupError if there is none. */
  async existingTimelines(options: ListingOptions = {}): Promise<Timeline[]> {
    const timelines = await this.timelines(options);
    if (timelines.length > 0) return timelines;
    throw new BackupError(
      `${this.store.name} has no backup`,
      'Name the same target as for `quoratectl backup run`. If that agent is new, wait until it has logged "saved a snapshot".',
    );
  }

  /** Lists the segments again. */
  async timeline(folder: TimelineName & Pick<Timeline, "notes">, options: ListingOptions = {}): Promise<Timeline> {
    const listing = new SegmentListing(folder.name, options);
    for await (const page of this.store.pages(folder.name)) listing.add(page);
    return { ...folder, ...listing.finish() };
  }

  writeNote(timeline: string, note: TimelineNote): Promise<void> {
    return this.store.write(noteName(timeline, note), [Buffer.from("\n")]);
  }

  async #checkFormat(exists: boolean): Promise<void> {
    const { store } = this;
    const version = /"format":\s*(\d+)/.exec(exists ? String(await concatChunks(store.read(formatFile))) : "")?.[1];
    if (Number(version) === formatVersion) return;
    if (version !== undefined)
      throw new BackupError(`${store.name} has the unknown format ${version}`, "Use a newer release of Quorate.");
    throw new BackupError(
      `${formatFile} in ${store.name} is missing or damaged`,
      `If this release has written the backup, create that file with the text {"format":${formatVersion}}.`,
    );
  }

  /** Prepares the target for the first segment of a timeline. */
  async begin(timeline: string): Promise<void> {
    await this.store.makeFolder("");
    if (!(await namesIn(this.store, "")).includes(formatFile))
      await this.store.write(formatFile, [Buffer.from(`{"format":${formatVersion}}\n`)]);
    await this.store.makeFolder(timeline);
  }

  /** @param sha256 of the content. @returns the path of the segment. */
  async write(
    timeline: string,
    facts: SnapshotFacts | EventsFacts,
    content: Chunks,
    sha256: Uint8Array,
  ): Promise<string> {
    const path = pathOf({ ...facts, timeline, isEncrypted: this.#encrypter !== undefined }, sha256);
    await this.store.write(path, pack(content, this.#encrypter));
    return path;
  }

  async writeEvents(timeline: string, events: Events): Promise<EventsFacts & { readonly path: string }> {
    const first = events.revisions[0];
    const last = events.revisions.at(-1);
    invariant(first !== undefined && last !== undefined, "a segment has revisions");
    invariant(last.revision - first.revision + 1 === events.revisions.length, "a segment has no gaps");
    const facts: EventsFacts = {
      kind: "events",
      first: first.revision,
      firstMs: first.atMs,
      last: last.revision,
      lastMs: last.atMs,
      mark: this.marks.of(last.revision, last.changes),
    };
    const content = encodeEvents(events, this.#encrypter && randomBytes(16).toString("hex"));
    return {
      ...facts,
      path: await this.write(timeline, facts, [content], createHash("sha256").update(content).digest()),
    };
  }

  /** Yields the content of a segment. @throws SegmentError, at the latest after the last chunk. */
  async *read(segment: Segment): AsyncGenerator<Uint8Array, void> {
    const { path, isEncrypted } = segment;
    if (isEncrypted && this.#decrypter === undefined)
      throw new BackupError(`${this.store.name} is encrypted`, "Name the file with the secret key in --identity.");
    const hash = createHash("sha256");
    try {
      for await (const chunk of unpack(this.store.read(path), isEncrypted ? this.#decrypter : undefined)) {
        hash.update(chunk);
        yield chunk;
      }
    } catch (error) {
      if (isMissingFile(error)) throw new SegmentError(path, "is missing", true);
      if (error instanceof StoreError) throw error;
      const cause = errorText(error);
      if (cause.startsWith("no identity matched")) throw new LockedSegmentError(path, "fits no key in --identity");
      throw new SegmentError(path, `is cut or altered (${cause})`);
    }
    if (pathOf(segment, hash.digest()) !== path) throw new SegmentError(path, "is cut or altered (wrong checksum)");
  }

  async readEvents(segment: EventsSegment): Promise<Events> {
    return decodeEvents(await concatChunks(this.read(segment)), segment.first);
  }
}
