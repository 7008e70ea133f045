/** Runs quorateutl on real files next to etcdutl. */
import { spawnSync } from "node:child_process";
import { cpSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { gunzipSync } from "node:zlib";
import { NodeDisk } from "@quorate/platform";
import { unpackArchive } from "../../../../tests/support/archive.ts";
import { runUtl } from "../utl/main.ts";
import { FakeIo } from "./fake-io.ts";

/** Data made by real etcd. */
export const golden: string = fileURLToPath(new URL("../../../../tests/golden", import.meta.url));
const binaries = fileURLToPath(new URL("../../../../.peers/bin", import.meta.url));

/** Returns the path of a real etcdutl. */
export const etcdutl = (version: "3.5" | "3.6" | "3.7"): string => join(binaries, `etcdutl-${version}`);

export interface Run {
  readonly code: number | null;
  readonly out: string;
  readonly err: string;
}

export async function quorateutl(...args: string[]): Promise<Run> {
  const io = new FakeIo();
  const code = await runUtl(args, io, new NodeDisk());
  return { code, out: io.output.toString("latin1"), err: io.errors };
}

export function runEtcdutl(version: "3.5" | "3.6" | "3.7", args: readonly string[]): Run {
  const { status, stdout, stderr } = spawnSync(etcdutl(version), args, { encoding: "utf8", timeout: 30_000 });
  return { code: status, out: stdout, err: stderr };
}

/** A folder for the files of one test file. */
export class Scratch {
  readonly folder: string = mkdtempSync(join(tmpdir(), "quorateutl-"));
  #count = 0;

  /** Returns a path that does not exist. */
  path(name: string): string {
    this.#count += 1;
    return join(this.folder, `${this.#count}-${name}`);
  }

  /** Unpacks a snapshot of real etcd. */
  snapshot(name: string): string {
    const bytes = readFileSync(join(golden, name));
    const path = this.path("snapshot.db");
    writeFileSync(path, name.endsWith(".gz") ? gunzipSync(bytes) : bytes, { mode: 0o600 });
    return path;
  }

  /** Unpacks a data directory of real etcd. */
  dataDir(name: string): string {
    const path = this.path("data");
    unpackArchive(join(golden, name), path);
    return path;
  }

  copy(path: string): string {
    const copy = this.path("copy");
    cpSync(path, copy, { recursive: true });
    return copy;
  }

  remove(): void {
    rmSync(this.folder, { recursive: true, force: true });
  }
}
