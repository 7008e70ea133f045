/** The commands under `quorateutl cluster-key`. They load their code only when they run, because it needs a library. */
import { errorText } from "@quorate/base";
import { CommandError, Exit } from "../io.ts";
import { defineCommand } from "../tool.ts";
import { soleArgument, type UtlCommand, type UtlContext } from "./context.ts";
import { issueOptions, revokeOptions, rotateOptions } from "./flags.ts";

type Work<C> = (c: C, path: string) => Promise<string>;

const running =
  <C extends UtlContext>(choose: (module: typeof import("./cluster-key.ts")) => Work<C>) =>
  async (c: C): Promise<number> => {
    const path = soleArgument(c, "this command takes one argument: the file of the cluster key");
    const work = choose(await import("./cluster-key.ts"));
    const text = await work(c, path).catch((error: unknown) => {
      throw error instanceof CommandError ? error : new CommandError(Exit.error, errorText(error));
    });
    c.io.out(text);
    return Exit.success;
  };

export const clusterKeyCommands: readonly UtlCommand[] = [
  {
    path: ["cluster-key", "new"],
    usage: "<file>",
    help: "Creates the key with which the members of a cluster know each other and their clients",
    options: [],
    run: running((module) => module.create),
  },
  defineCommand({
    path: ["cluster-key", "issue"],
    usage: "<file>",
    help: "Writes ca.pem, cert.pem and key.pem for a client, or the certificates of a member with etcd's flags",
    options: issueOptions,
    run: running((module) => module.issueCredentials),
  }),
  defineCommand({
    path: ["cluster-key", "revoke"],
    usage: "<file>",
    help: "Revokes one certificate, or all that a user has so far. You can repeat the flag",
    options: revokeOptions,
    run: running((module) => module.revoke),
  }),
  defineCommand({
    path: ["cluster-key", "rotate"],
    usage: "<file>",
    help: "Takes one of the three steps that replace a cluster key: trust, sign, drop",
    options: rotateOptions,
    run: running((module) => module.rotate),
  }),
];
