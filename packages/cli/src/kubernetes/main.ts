/** `quorate kubernetes`: the jobs of the Helm chart (ADR 17). */
import { systemConnect } from "../connect.ts";
import { bool, exact, string } from "../ctl/options.ts";
import { CommandError, Exit } from "../io.ts";
import { accessOptions, contextOf } from "../lifecycle/context.ts";
import { initSubcommand } from "../lifecycle/init.ts";
import { explained } from "../lifecycle/main.ts";
import { nodeIo } from "../node-io.ts";
import type { Option, Options } from "../pflag.ts";
import { type Command, runTool, type Tool } from "../tool.ts";
import { type LabelsAndAnnotations, openKubernetes } from "./api.ts";
import { bootstrapOnce } from "./bootstrap.ts";
import { awaitJob } from "./init-job.ts";
import { prepareChange } from "./prepare.ts";
import type { Release } from "./release.ts";
import { ensureSecrets, type WantedSecrets } from "./secrets.ts";
import type { InitRequest } from "./decisions.ts";

type Context = Release & { readonly options: Options };

const releaseOptions: readonly Option[] = [
  { ...string("name", "The name of the StatefulSet"), required: true },
  exact("marks", "The labels and annotations of the release, as JSON", "{}"),
];
const valueOptions: readonly Option[] = [
  { name: "users", kind: "list", fallback: "", help: "The users that get a Secret with credentials" },
  bool("login", "false", "Clients with a password get a Secret too"),
  string("key-secret", "An existing Secret with the cluster key"),
  string("replaces", "The ID of a lost cluster that a new one may replace"),
  exact("source", "Names the backup and its state, for the record of the bootstrap"),
];
const jobOption = string("job", "The name of the Job that runs quorate kubernetes init");

const secretsIn = (options: Options): WantedSecrets => ({
  keySecret: options.string("key-secret"),
  users: [...options.strings("users"), ...(options.bool("login") ? [""] : [])],
});
const initRequestIn = (options: Options): InitRequest => ({
  replaces: options.string("replaces"),
  source: options.string("source"),
});

const prepare: Command<Context> = {
  path: ["prepare"],
  usage: "",
  help: "Refuses an unsafe change, creates the Secrets that are missing, and removes the members above --replicas",
  options: [
    ...releaseOptions,
    ...valueOptions,
    jobOption,
    { ...string("domain", "The DNS name of the headless Service"), required: true },
    { name: "replicas", kind: "int", fallback: "0", help: "The number of pods that stay", required: true },
    bool("insecure", "false", "The members use no TLS"),
    string("chart", "The name of the chart, or its alias in a parent chart"),
    string("template", "The checksum of the new template of the pods"),
    string("force-restart", "The code from a refusal to restart the pods"),
  ],
  run: ({ options, ...release }) =>
    prepareChange(release, {
      domain: options.string("domain"),
      replicas: options.number("replicas"),
      isInsecure: options.bool("insecure"),
      chart: options.string("chart"),
      template: options.string("template"),
      forceRestart: options.string("force-restart"),
      job: options.string("job"),
      secrets: secretsIn(options),
      request: initRequestIn(options),
    }),
};

const initOnce: Command<Context> = {
  path: ["init"],
  usage: "",
  help: "Runs quorate init, unless this release has had a cluster",
  options: [
    ...releaseOptions,
    ...valueOptions,
    bool("only-secrets", "false", "Only issue the credentials from --key-secret"),
    ...accessOptions,
    ...initSubcommand.options,
  ],
  async run(c) {
    const { io, options } = c;
    // A parent chart creates this Secret only after the hook.
    if (options.string("key-secret") !== "") await ensureSecrets(c, secretsIn(options));
    const request = initRequestIn(options);
    // The first version of the chart does not pass --source.
    const source = request.source || options.string("from");
    if (!options.bool("only-secrets")) await bootstrapOnce(c, await contextOf(io, options), { ...request, source });
    return Exit.success;
  },
};

const confirm: Command<Context> = {
  path: ["confirm"],
  usage: "",
  help: "Waits for --job, and fails if it fails",
  options: [...releaseOptions, { ...jobOption, required: true }],
  async run(c) {
    await awaitJob(c, c.options.string("job"));
    return Exit.success;
  },
};

/** @param args the arguments after `kubernetes`. Returns the exit status. */
export function runKubernetes(args: readonly string[]): Promise<number> {
  const tool: Tool<Context> = {
    name: "quorate kubernetes",
    summary: "The jobs of the Helm chart.",
    note: "",
    commands: [prepare, explained(initOnce), confirm],
    options: [],
    prepare: (io, options, [word]) => {
      if (word !== undefined) throw new CommandError(Exit.error, `unexpected argument ${JSON.stringify(word)}`);
      const api = openKubernetes(io);
      const name = options.string("name");
      return { io, options, api, name, marks: JSON.parse(options.string("marks")) as LabelsAndAnnotations };
    },
    release: async () => undefined,
  };
  return runTool(tool, args, nodeIo(systemConnect));
}
