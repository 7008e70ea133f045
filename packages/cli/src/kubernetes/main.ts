/** `quorate kubernetes`: the jobs of the Helm chart (ADR 17). */
import { systemConnect } from "../connect.ts";
import { CommandError, Exit } from "../io.ts";
import { accessOptions, contextOf } from "../lifecycle/context.ts";
import { initOptions } from "../lifecycle/init.ts";
import { explained } from "../lifecycle/main.ts";
import { nodeIo } from "../node-io.ts";
import type { Options } from "../pflag.ts";
import { type Command, defineCommand, runTool, type Tool } from "../tool.ts";
import { type LabelsAndAnnotations, openKubernetes } from "./api.ts";
import { bootstrapOnce } from "./bootstrap.ts";
import { awaitJob } from "./init-job.ts";
import { prepareChange } from "./prepare.ts";
import type { Release } from "./release.ts";
import { ensureSecrets, type WantedSecrets } from "./secrets.ts";
import type { InitRequest } from "./decisions.ts";

type Context = Release & { readonly options: Options };

const releaseOptions = [
  ["name", "string", "", "The name of the StatefulSet", { required: true }],
  ["marks", "string", "{}", "The labels and annotations of the release, as JSON", { isExact: true }],
] as const;
const valueOptions = [
  ["users", "list", "", "The users that get a Secret with credentials"],
  ["login", "bool", "false", "Clients with a password get a Secret too"],
  ["key-secret", "string", "", "An existing Secret with the cluster key"],
  ["replaces", "string", "", "The ID of a lost cluster that a new one may replace"],
  ["source", "string", "", "Names the backup and its state, for the record of the bootstrap", { isExact: true }],
] as const;
const jobOption = ["job", "string", "", "The name of the Job that runs quorate kubernetes init"] as const;

const secretsIn = (options: Options<typeof valueOptions>): WantedSecrets => ({
  keySecret: options.keySecret,
  users: [...options.users, ...(options.login ? [""] : [])],
});
const initRequestIn = (options: Options<typeof valueOptions>): InitRequest => ({
  replaces: options.replaces,
  source: options.source,
});

const prepare: Command<Context> = defineCommand({
  path: ["prepare"],
  usage: "",
  help: "Refuses an unsafe change, creates the Secrets that are missing, and removes the members above --replicas",
  options: [
    ...releaseOptions,
    ...valueOptions,
    jobOption,
    ["domain", "string", "", "The DNS name of the headless Service", { required: true }],
    ["replicas", "int", "0", "The number of pods that stay", { required: true }],
    ["insecure", "bool", "false", "The members use no TLS"],
    ["chart", "string", "", "The name of the chart, or its alias in a parent chart"],
    ["template", "string", "", "The checksum of the new template of the pods"],
    ["force-restart", "string", "", "The code from a refusal to restart the pods"],
  ],
  run: ({ options, ...release }) =>
    prepareChange(release, {
      domain: options.domain,
      replicas: options.replicas,
      isInsecure: options.insecure,
      chart: options.chart,
      template: options.template,
      forceRestart: options.forceRestart,
      job: options.job,
      secrets: secretsIn(options),
      request: initRequestIn(options),
    }),
});

const initOnce: Command<Context> = defineCommand({
  path: ["init"],
  usage: "",
  help: "Runs quorate init, unless this release has had a cluster",
  options: [
    ...releaseOptions,
    ...valueOptions,
    ["only-secrets", "bool", "false", "Only issue the credentials from --key-secret"],
    ...accessOptions,
    ...initOptions,
  ],
  async run(c) {
    const { io, options } = c;
    // A parent chart creates this Secret only after the hook.
    if (options.keySecret !== "") await ensureSecrets(c, secretsIn(options));
    const request = initRequestIn(options);
    // The first version of the chart does not pass --source.
    const source = request.source || options.from;
    if (!options.onlySecrets)
      await bootstrapOnce(c, { ...(await contextOf(io, options)), options }, { ...request, source });
    return Exit.success;
  },
});

const confirm: Command<Context> = defineCommand({
  path: ["confirm"],
  usage: "",
  help: "Waits for --job, and fails if it fails",
  options: [...releaseOptions, [...jobOption, { required: true }]],
  async run(c) {
    await awaitJob(c, c.options.job);
    return Exit.success;
  },
});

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
      // Each command declares these flags.
      const { name, marks } = options as Options<typeof releaseOptions>;
      return { io, options, api, name, marks: JSON.parse(marks) as LabelsAndAnnotations };
    },
    release: async () => undefined,
  };
  return runTool(tool, args, nodeIo(systemConnect));
}
