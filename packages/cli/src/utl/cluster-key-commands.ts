/** The commands under `quorateutl cluster-key`. They load their code only when they run, because it needs a library. */
import { errorText } from "@quorate/base";
import { CommandError, Exit } from "../io.ts";
import { soleArgument, type UtlCommand } from "./context.ts";

const running =
  (name: "create" | "issueCredentials" | "revoke" | "rotate"): UtlCommand["run"] =>
  async (c) => {
    const path = soleArgument(c, "this command takes one argument: the file of the cluster key");
    const work = (await import("./cluster-key.ts"))[name];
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
    run: running("create"),
  },
  {
    path: ["cluster-key", "issue"],
    usage: "<file>",
    help: "Writes ca.pem, cert.pem and key.pem for a client, or the certificates of a member with etcd's flags",
    options: [
      {
        name: "user",
        kind: "string",
        fallback: "",
        help: "The user as which the client acts. Without it, the client logs in with a password",
      },
      {
        name: "member",
        kind: "string",
        fallback: "",
        help: "The name of a member that cannot use the key itself, such as one of etcd",
      },
      { name: "hosts", kind: "list", fallback: "", help: "The host names and addresses of that member" },
      { name: "out", kind: "string", fallback: "", help: "The folder for the files" },
      { name: "days", kind: "uint", fallback: "3650", help: "How long the certificate is valid" },
    ],
    run: running("issueCredentials"),
  },
  {
    path: ["cluster-key", "revoke"],
    usage: "<file>",
    help: "Revokes one certificate, or all that a user has so far. You can repeat the flag",
    options: [
      { name: "cert", kind: "list", isExact: true, fallback: "", help: "The cert.pem to revoke, or its folder" },
      {
        name: "user",
        kind: "list",
        isExact: true,
        fallback: "",
        help: "The user whose certificates end. Later ones are valid",
      },
    ],
    run: running("revoke"),
  },
  {
    path: ["cluster-key", "rotate"],
    usage: "<file>",
    help: "Takes one of the three steps that replace a cluster key: trust, sign, drop",
    options: [
      {
        name: "step",
        kind: "string",
        fallback: "",
        help: "trust, sign or drop. Without it, the command names the next one",
      },
    ],
    run: running("rotate"),
  },
];
