/** Starts the bundle of `thread-main.ts` with a code cache. Tests start many clusters, so their start must be short. */
import { runCached } from "@quorate/platform/code-cache";
import type { ThreadData } from "./messages.ts";

const { filename, source } = process.getBuiltinModule("node:worker_threads").workerData as ThreadData;
runCached(filename, Buffer.from(source));
