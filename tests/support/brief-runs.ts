/** The processes of the tests live for seconds. Node 20 would spend up to a third of their CPU time on optimizing code. */
import { join } from "node:path";
import { repositoryRoot } from "./binaries.ts";
import { scaled } from "./scale.ts";

/** Options for this version of Node. With them, it optimizes only the hottest code. */
export const briefRunOptions: readonly string[] = process.version.startsWith("v20.")
  ? ["--interrupt-budget=1000000"]
  : [];

const preload = `--require ${JSON.stringify(join(repositoryRoot, "tests/support/brief-program.cjs"))}`;

/** For the programs that tests start. Those in Go collect less often. At the full scale, all keep the settings of users. */
export const briefRunEnvironment: Readonly<Record<string, string>> = scaled(
  { NODE_OPTIONS: `${process.env["NODE_OPTIONS"] ?? ""} ${preload}`.trim(), GOGC: "400" },
  {},
);
