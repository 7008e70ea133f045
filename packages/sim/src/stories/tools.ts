import { createHash } from "node:crypto";
import { silentLogger } from "@quorate/base";
import type { RestorePorts } from "@quorate/datadir";
import { DiskPort } from "../disk/disk-port.ts";
import { ProcessClock } from "../time/clock.ts";
import { RandomStream } from "../time/random-stream.ts";
import { SimProcess } from "../time/scheduler.ts";
import type { StoryMachine } from "./machine.ts";
import type { Site } from "./site.ts";

export const paths = { data: "/data", wal: "/data/member/wal", database: "/data/member/snap/db" } as const;

/** Returns the ports of a tool that runs on a machine, such as `quorateutl`. */
export function toolOn({ scheduler, plan }: Site, machine: StoryMachine): RestorePorts {
  const process = new SimProcess(machine.number);
  const random = new RandomStream(plan.seed, `tool ${machine.name} ${scheduler.count}`);
  return {
    disk: new DiskPort(machine.disk, process, () => machine.time.wallMs()),
    clock: new ProcessClock(scheduler, process, machine.time, random, machine.speed),
    logger: silentLogger,
    sha256: () => createHash("sha256"),
  };
}

/** A machine keeps only two quarantined directories. If its last start has asked for that, the operator renames one. */
export function makeRoomForQuarantine(site: Site, machine: StoryMachine): void {
  const name = /holds (\S+) and \S+ already; move one of them away/.exec(machine.startError)?.[1];
  if (name === undefined || machine.downReason !== "refused") return;
  site.report(`the operator moves ${name} away on ${machine.name}`);
  toolOn(site, machine).disk.rename(`${paths.data}/${name}`, `${paths.data}/kept-${name}`);
  machine.advice.delete(machine.startError);
}

export function readFile({ disk }: RestorePorts, path: string): Buffer {
  const file = disk.open(path, "read");
  const bytes = Buffer.alloc(file.size());
  file.readAt(bytes, 0);
  file.close();
  return bytes;
}

/** An existing file keeps its identity. */
export function writeFile({ disk }: RestorePorts, path: string, bytes: Uint8Array): void {
  const file = disk.open(path, "create");
  file.writeAt(bytes, 0);
  file.close();
}
