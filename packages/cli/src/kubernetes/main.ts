/** `quorate kubernetes`: the two jobs of the Helm chart (ADR 17). */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { saveNewKey } from "@quorate/platform/cluster-key";
import { systemConnect } from "../connect.ts";
import { bool, string } from "../ctl/options.ts";
import { CommandError, Exit } from "../io.ts";
import { accessOptions, contextOf } from "../lifecycle/context.ts";
import { init } from "../lifecycle/init.ts";
import { explained } from "../lifecycle/main.ts";
import { nodeIo } from "../node-io.ts";
import type { Option, Options } from "../pflag.ts";
import { type Command, runTool, type Tool } from "../tool.ts";
import { openKubernetes } from "./api.ts";
import { foundOnce } from "./founding.ts";
import type { Release } from "./release.ts";
import { ensureCredentials, ensureKey } from "./secrets.ts";
import { shrink } from "./shrink.ts";

type Context = Release & { readonly options: Options };

const nameOption: Option = { ...string("name", "The name of the StatefulSet"), required: true };

const prepare: Command<Context> = {
  path: ["prepare"],
  usage: "",
  help: "Creates the Secrets that are missing, and removes the members above --replicas",
  options: [
    nameOption,
    { ...string("domain", "The DNS name of the headless Service"), required: true },
    { name: "replicas", kind: "int", fallback: "0", help: "The number of pods that stay", required: true },
    { name: "users", kind: "list", fallback: "", help: "The users that get a Secret with credentials" },
    string("key-secret", "An existing Secret with the cluster key"),
    bool("insecure", "false", "The members use no TLS"),
  ],
  async run(c) {
    const { options } = c;
    // A cluster without TLS gets its Secrets too, so that its clients can prepare for TLS.
    const key = await ensureKey(c, options.string("key-secret"));
    for (const user of options.strings("users")) await ensureCredentials(c, key, user);
    const size = { domain: options.string("domain"), replicas: options.number("replicas") };
    if (options.bool("insecure")) return await shrink(c, size, []);
    const folder = mkdtempSync(join(tmpdir(), "quorate-"));
    try {
      const file = join(folder, "cluster.pem");
      saveNewKey(file, key);
      return await shrink(c, size, [`--cluster-key=${file}`]);
    } finally {
      rmSync(folder, { recursive: true });
    }
  },
};

const initOnce: Command<Context> = {
  path: ["init"],
  usage: "",
  help: "Runs quorate init, unless this release has had a cluster",
  options: [
    nameOption,
    string("replaces", "The ID of a lost cluster that a new one may replace"),
    ...accessOptions,
    ...init.options,
  ],
  async run(c) {
    await foundOnce(c, await contextOf(c.io, c.options), c.options.string("replaces"));
    return Exit.success;
  },
};

/** @param args the arguments after `kubernetes`. Returns the exit status. */
export function runKubernetes(args: readonly string[]): Promise<number> {
  const tool: Tool<Context> = {
    name: "quorate kubernetes",
    summary: "The jobs of the Helm chart.",
    note: "",
    commands: [prepare, explained(initOnce)],
    options: [],
    prepare: (io, options, [word]) => {
      if (word !== undefined) throw new CommandError(Exit.error, `unexpected argument ${JSON.stringify(word)}`);
      return { io, options, api: openKubernetes(io), name: options.string("name") };
    },
    release: async () => undefined,
  };
  return runTool(tool, args, nodeIo(systemConnect));
}
