/** The main module of a thread for bcrypt. */
import { parentPort, workerData } from "node:worker_threads";
import { type PasswordJob, runJob } from "./bcrypt.ts";

/** The bundle has this module in a file of its own. */
export const threadFile: string = import.meta.filename;

if (workerData === "quorate passwords")
  parentPort?.on("message", (job: PasswordJob) => parentPort?.postMessage(runJob(job)));
