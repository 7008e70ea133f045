/** A process in memory. It keeps all output, and its time advances only in `sleep`. */
import type { Disk } from "@quorate/base";
import { MemoryDisk } from "@quorate/base/testing";
import type { Connect } from "@quorate/client";
import { fakeConnect } from "@quorate/client/testing";
import type { Io } from "../io.ts";

export interface FakeIoOptions {
  readonly connect?: Connect;
  readonly disk?: Disk;
  readonly variables?: Io["variables"];
  readonly stdin?: string;
  readonly run?: Io["run"];
}

export class FakeIo implements Io {
  readonly #out: Uint8Array[] = [];
  #rest: string;
  #nowMs = 0;
  readonly #interrupted = new Set<(name: string) => void>();
  readonly variables: Io["variables"];
  readonly connect: Connect;
  readonly disk: Disk;
  readonly isTerminal: boolean = false;
  readonly isOutputTerminal: boolean = false;
  readonly terminalSize: Io["terminalSize"] = () => ({ columns: 80, rows: 24 });
  readonly run: Io["run"];
  errors = "";

  constructor({ connect, disk = new MemoryDisk(), variables = {}, stdin = "", run }: FakeIoOptions = {}) {
    this.connect = connect ?? fakeConnect({});
    this.disk = disk;
    this.variables = variables;
    this.#rest = stdin;
    this.run = run ?? (async () => ({ exitCode: 0, failure: undefined }));
  }

  /** Everything written to stdout. */
  get output(): Buffer {
    return Buffer.concat(this.#out);
  }

  out(text: string | Uint8Array): void {
    this.#out.push(typeof text === "string" ? Buffer.from(text) : text);
  }

  err(text: string): void {
    this.errors += text;
  }

  async drained(): Promise<void> {
    // The output is in memory, so there is no slow reader.
  }

  async readAll(): Promise<Uint8Array> {
    return Buffer.from(this.#rest);
  }

  async readLine(): Promise<string | undefined> {
    const end = this.#rest.indexOf("\n");
    if (end < 0) return undefined;
    const line = this.#rest.slice(0, end);
    this.#rest = this.#rest.slice(end + 1);
    return line;
  }

  async readSecret(): Promise<string> {
    return (await this.readLine()) ?? this.#rest;
  }

  readFile(path: string): Uint8Array {
    throw new Error(`open ${path}: no such file or directory`);
  }

  async readBounded(path: string, bytesMax: number): Promise<Uint8Array> {
    return (path === "-" ? await this.readAll() : this.readFile(path)).subarray(0, bytesMax + 1);
  }

  async openDisk(): Promise<Disk> {
    return this.disk;
  }

  nowMs(): number {
    return this.#nowMs;
  }

  async sleep(ms: number): Promise<void> {
    this.#nowMs += ms;
  }

  onInterrupt(listener: (name: string) => void): () => void {
    this.#interrupted.add(listener);
    return () => this.#interrupted.delete(listener);
  }

  interrupt(name: string): void {
    for (const listener of this.#interrupted) listener(name);
  }
}
