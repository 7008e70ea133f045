// Starts the bundle of quoratectl.ts, or the smaller one of everyday-ctl.ts.
// Scripts call this command often, so its start must be short.
import { runCached } from "@quorate/platform/code-cache";
import { isEverydayLine } from "../ctl/everyday-line.ts";

/** A call without TLS needs none of them. Importing a whole module with `import *` would load it at once. */
const late = ["child_process", "crypto", "dns/promises", "fs/promises", "os", "tls", "v8", "zlib"];

const bundle = isEverydayLine(process.argv.slice(2)) ? "everyday-ctl" : "quoratectl";
runCached(
  `${import.meta.dirname}/${bundle}.cjs`,
  undefined,
  late.map((name) => `node:${name}`),
);
