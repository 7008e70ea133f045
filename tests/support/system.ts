/** Conditions for tests that need more than Node. */
import { spawnSync } from "node:child_process";

export const isLinux: boolean = process.platform === "linux";

/** The system has `sh`, modes of files, symbolic links for all users, and unix sockets. */
export const isPosix: boolean = process.platform !== "win32";

export const hasFlock: boolean = isLinux && spawnSync("flock", ["--help"]).error === undefined;
export const hasPerl: boolean = spawnSync("perl", ["-e", "1"]).status === 0;
