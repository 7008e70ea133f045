import { execFileSync, spawn } from "node:child_process";
import { closeSync, mkdtempSync, openSync, readSync, rmSync, writeSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { emptyBytes, noMember, utf8Encode } from "@quorate/base";
import {
  type ConfState,
  decodeMessage,
  type Entry,
  encodeMessage,
  type Message,
  MessageType,
  newMessage,
  type RawNode,
} from "@quorate/raft";

/** What the Go program can do with a member. `member.go` has the same order. */
export const Call = {
  start: 0,
  offer: 1,
  tick: 2,
  campaign: 3,
  step: 4,
  read: 5,
  transfer: 6,
  unreachable: 7,
  snapshotSent: 8,
  forget: 9,
  ready: 10,
  appended: 11,
  change: 12,
  applied: 13,
  compact: 14,
} as const;

/** The state of a member after a call, and the results of this call. */
export interface Reply {
  readonly role: RawNode["role"];
  readonly hasReady: boolean;
  readonly term: number;
  readonly commit: number;
  readonly results: readonly Message[];
}

export class LibraryPanic extends Error {}

const roles = ["follower", "candidate", "leader", "preCandidate"] as const;
const blank = newMessage(MessageType.hup, noMember, noMember, 0);
const scratch = {
  slot: 0,
  settings: utf8Encode('{"ElectionTick":2,"HeartbeatTick":1,"MaxInflightMsgs":1}'),
} as const;

/**
 * The Go program with the Raft library. Calls block, so that a member of the library is driven like one of ours.
 * Arguments and results are Raft messages. Lengths, the term and the commit index have four bytes, little-endian.
 *
 * ```
 *   request   length of the argument │ call │ slot of the member │ argument
 *   reply     total length │ role │ has output │ term │ commit │ (length │ result)…
 *   panic     total length │ 255 │ text
 * ```
 */
export class Library {
  readonly #requests: number;
  readonly #replies: number;
  readonly #buffer = Buffer.alloc(1024 * 1024);

  constructor(binary: string) {
    // The pipes of `spawn` cannot be read synchronously, but named pipes can.
    const folder = mkdtempSync(join(tmpdir(), "raft-oracle-"));
    const paths = [join(folder, "requests"), join(folder, "replies")] as const;
    execFileSync("mkfifo", paths);
    spawn("sh", ["-c", 'exec "$0" <"$1" >"$2"', binary, ...paths], { stdio: ["ignore", "ignore", "inherit"] });
    this.#requests = openSync(paths[0], "w");
    this.#replies = openSync(paths[1], "r");
    rmSync(folder, { recursive: true });
  }

  /** @throws LibraryPanic */
  call(slot: number, call: number, argument?: Partial<Message>): Reply {
    const body = argument === undefined ? emptyBytes : encodeMessage({ ...blank, ...argument });
    this.#buffer.writeUInt32LE(body.length);
    this.#buffer[4] = call;
    this.#buffer[5] = slot;
    this.#buffer.set(body, 6);
    writeSync(this.#requests, this.#buffer, 0, 6 + body.length);
    const reply = this.#read();
    const role = roles[reply.readUInt8(4)];
    if (role === undefined) throw new LibraryPanic(`the library panicked: ${reply.toString("utf8", 5)}`);
    const results: Message[] = [];
    for (let at = 14; at < reply.length; at += 4 + reply.readUInt32LE(at)) {
      results.push(decodeMessage(reply.subarray(at + 4, at + 4 + reply.readUInt32LE(at))));
    }
    return { role, hasReady: reply[5] === 1, term: reply.readUInt32LE(6), commit: reply.readUInt32LE(10), results };
  }

  #read(): Buffer {
    let length = 0;
    while (length < 4 || length < this.#buffer.readUInt32LE()) {
      const count = readSync(this.#replies, this.#buffer, length, this.#buffer.length - length, null);
      if (count === 0) throw new Error('raft-oracle has exited; "npm run peers -- --only raft-oracle" builds it again');
      length += count;
    }
    return Buffer.from(this.#buffer.subarray(0, length));
  }

  /** Returns the configuration that the library has after a change, or undefined if it panics. */
  confAfter(confState: ConfState, change: Entry): ConfState | undefined {
    const snapshot = { data: emptyBytes, metadata: { confState, index: 1, term: 1 } };
    this.call(scratch.slot, Call.start, { to: confState.voters[0], commit: 1, snapshot, context: scratch.settings });
    try {
      return this.call(scratch.slot, Call.change, { entries: [change] }).results[0]?.snapshot?.metadata.confState;
    } catch (error) {
      if (error instanceof LibraryPanic) return undefined;
      throw error;
    }
  }

  /** The program exits at the end of its input. */
  close(): void {
    closeSync(this.#requests);
    closeSync(this.#replies);
  }
}
