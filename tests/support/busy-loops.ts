import { availableParallelism } from "node:os";
import { Scope } from "./scope.ts";

export interface BusyLoops {
  readonly perCore: number;
  readonly nice?: number;
  /** See `ProgramOptions`. */
  readonly ownSession?: boolean;
}

/** It ends by itself if its parent is killed. */
const busyLoop = "while kill -0 $PPID; do :; done";

/** Keeps all cores busy until the returned scope or `outer` closes. */
export function startBusyLoops(outer: Scope, { perCore, nice = 0, ownSession = false }: BusyLoops): Scope {
  const loops = new Scope();
  outer.defer(() => loops.close());
  for (let i = 0; i < perCore * availableParallelism(); i++)
    loops.spawn({ name: `loop-${i}`, command: "nice", args: ["-n", String(nice), "sh", "-c", busyLoop], ownSession });
  return loops;
}
