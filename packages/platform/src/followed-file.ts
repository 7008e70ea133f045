/** Writes to a path, even after another program, such as logrotate, has renamed or deleted its file. */
import { type BigIntStats, closeSync, fstatSync, statSync } from "node:fs";
import { type LogOutput, openNonBlocking, type Rotation } from "./log-output.ts";
import { openLogFile } from "./small-files.ts";

class FollowedFile implements LogOutput {
  readonly #path: string;
  readonly #rotation: Rotation | undefined;
  /** The file of `#output`. It is examined before that is opened, so a rename in between shows at the next line. */
  #file: BigIntStats;
  #output: LogOutput;

  constructor(path: string, rotation: Rotation | undefined) {
    this.#path = path;
    this.#rotation = rotation;
    [this.#file, this.#output] = this.#open();
  }

  #open(): [BigIntStats, LogOutput] {
    const descriptor = openLogFile(this.#path);
    try {
      return [fstatSync(descriptor, { bigint: true }), openNonBlocking(this.#path, this.#rotation)];
    } finally {
      closeSync(descriptor);
    }
  }

  #atPath(): BigIntStats | undefined {
    return statSync(this.#path, { bigint: true, throwIfNoEntry: false });
  }

  /** @throws the system's error, even if the path cannot be opened again. The next line then tries again. */
  write(text: string | Uint8Array): number {
    const found = this.#atPath();
    if (found?.ino !== this.#file.ino || found.dev !== this.#file.dev) {
      const moved = this.#output;
      [this.#file, this.#output] = this.#open();
      moved.close();
    }
    const written = this.#output.write(text);
    // A file with only this line comes from the output's own rotation, and is open already.
    const rotated = this.#rotation && this.#atPath();
    if (rotated?.size === BigInt(written)) this.#file = rotated;
    return written;
  }

  close(): void {
    this.#output.close();
  }
}

/** Like `openNonBlocking`, but it follows the path of a regular file. */
export function openFollowed(name: string, rotation: Rotation | undefined): LogOutput {
  const isStream = ["stdout", "stderr", "default", "systemd/journal"].includes(name);
  if (isStream || statSync(name, { throwIfNoEntry: false })?.isFile() === false) return openNonBlocking(name, rotation);
  return new FollowedFile(name, rotation);
}
