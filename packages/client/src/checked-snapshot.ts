import { createHash } from "node:crypto";
import { type SnapshotResponse, Status } from "@quorate/api";
import { emptyBytes, equalBytes } from "@quorate/base";
import { ClientError } from "./errors.ts";

/**
 * Passes on the messages of `Client.snapshot`.
 *
 * @throws ClientError after the last one, unless it is the SHA-256 of the others.
 */
export async function* checkedSnapshot(
  messages: AsyncIterable<SnapshotResponse>,
): AsyncGenerator<SnapshotResponse, void, undefined> {
  const hash = createHash("sha256");
  let bytes = 0;
  let last: Uint8Array = emptyBytes;
  for await (const message of messages) {
    hash.update(last);
    bytes += last.length;
    last = message.blob;
    yield message;
  }
  if (equalBytes(last, hash.digest())) return;
  const text = `the snapshot that was received is incomplete or damaged: its SHA-256 does not match its ${bytes} bytes; try again`;
  throw new ClientError(Status.dataLoss, text, "");
}
