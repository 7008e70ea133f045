/** `quorateutl cluster-key issue`, for a client and for a member. `path` is always that of the cluster key. */
import { enableAuthCommands, limitUserCommands, shellCommand } from "@quorate/api";
import { isHost, realPath } from "@quorate/platform";
import {
  clientCredentials,
  type ClusterKey,
  credentialPaths,
  isReadableByAll,
  memberCredentials,
  newest,
  overwriteOf,
  saveCredentials,
} from "@quorate/platform/cluster-key";
import { CommandError, Exit } from "../io.ts";
import type { UtlContext } from "./context.ts";
import type { issueOptions } from "./flags.ts";

/** Returns a `quoratectl` command that clears the variables for credentials, which would conflict with its flags. */
function ctlCommand({ io }: UtlContext, ...words: readonly string[]): string {
  const set = ["CREDENTIALS", "CACERT", "CERT", "KEY", "CLUSTER_KEY"]
    .map((name) => `ETCDCTL_${name}`)
    .filter((name) => (io.variables[name] ?? "") !== "");
  return [...set.map((name) => `${name}=`), shellCommand("quoratectl", ...words)].join(" ");
}

export const rootCommand = (c: UtlContext, path: string, words: readonly string[]): string =>
  ctlCommand(c, "--cluster-key", path, ...words);

export const colonWarning =
  "Warning: --user takes no password here, so the colon and the text after it are a part of the name.\n";

/** @param holders the common names of the new certificates, by the prefix of their files. */
function checkOutputFolder(
  c: UtlContext<typeof issueOptions>,
  path: string,
  key: ClusterKey,
  holders: Readonly<Record<string, string>>,
): void {
  const out = c.options.out;
  for (const [prefix, holder] of Object.entries(holders)) {
    const paths = credentialPaths(out, prefix);
    if (Object.values(paths).some((file) => c.disk.info(file) !== undefined && realPath(file) === realPath(path)))
      throw new CommandError(Exit.badArgs, `--out ${out} would overwrite the cluster key; name another folder`);
    const overwrite = overwriteOf(key, holder, paths);
    if (overwrite === undefined) continue;
    if (overwrite.isForeign || c.options.given("member"))
      throw new CommandError(
        Exit.error,
        overwrite.text,
        "Nothing was changed. Name another folder, or move its files away.",
      );
    c.io.err(`Warning: ${overwrite.text}. The new credentials replace these, whose copies stay valid.\n`);
  }
  for (const file of Object.keys(holders)
    .map((prefix) => credentialPaths(out, prefix).key)
    .filter(isReadableByAll))
    c.io.err(`Warning: all users of this machine could read ${file}. Only its owner can read the new one.\n`);
}

/** Explains the rights of a user. This command is offline, so it cannot know whether authentication is enabled. */
function rightsLines(c: UtlContext, path: string, user: string): string[] {
  if (user === "root") return ["They have all rights."];
  const lines = (all: readonly string[][]): string[] => all.map((words) => `  ${rootCommand(c, path, words)}`);
  const limits =
    user === ""
      ? ["Add a user with a password and a role for this client."]
      : [
          `To limit them to the keys that begin with ${user}/, give the user a role:`,
          ...lines(limitUserCommands(user)),
        ];
  return [
    "\nThey have all rights until authentication is on.",
    ...limits,
    "When all clients have their roles, turn authentication on:",
    ...lines(enableAuthCommands),
  ];
}

export async function issueClient(c: UtlContext<typeof issueOptions>, path: string, key: ClusterKey): Promise<string> {
  const user = c.options.user;
  const out = c.options.out;
  const validDays = c.options.days;
  if (user === "" && c.options.given("user")) throw new CommandError(Exit.badArgs, "--user is empty");
  if (user.includes(":")) c.io.err(colonWarning);
  if (c.disk.info(credentialPaths(out, "peer-").cert) !== undefined)
    throw new CommandError(Exit.error, `${out} has the certificates of a member; name another folder`);
  checkOutputFolder(c, path, key, { "": user });
  await saveCredentials(out, await clientCredentials(key, user, { generation: newest(key), validDays }));
  const paths = credentialPaths(out);
  return [
    `Wrote the credentials of ${user === "" ? "a client without a user" : `the user ${JSON.stringify(user)}`}. Use them with:`,
    `  ${ctlCommand(c, "--credentials", out)}`,
    `  ${shellCommand("etcdctl", "--cacert", paths.ca, "--cert", paths.cert, "--key", paths.key)}`,
    ...rightsLines(c, path, user),
    "",
  ].join("\n");
}

export async function issueMember(c: UtlContext<typeof issueOptions>, path: string, key: ClusterKey): Promise<string> {
  const name = c.options.member;
  const out = c.options.out;
  const validDays = c.options.days;
  const given = c.options.hosts.map((host) => host.replace(/^\[|[\].]$/g, "").toLowerCase());
  if (name === "" || given.length === 0 || c.options.given("user"))
    throw new CommandError(Exit.badArgs, "a member needs --member NAME and --hosts, and has no --user");
  const wrong = given.find((host) => !isHost(host));
  if (wrong !== undefined)
    throw new CommandError(
      Exit.badArgs,
      `--hosts has ${JSON.stringify(wrong)}; write host names and addresses, without ports`,
    );
  checkOutputFolder(c, path, key, { "": "", "peer-": name });
  const hosts = [...given, "localhost", "127.0.0.1", "::1"];
  const { clients, members } = await memberCredentials(key, { name, hosts, validDays });
  await saveCredentials(out, clients);
  await saveCredentials(out, members, "peer-");
  const flags = ["", "peer-"].map((prefix) => {
    const paths = credentialPaths(out, prefix);
    const all = [`trusted-ca-file=${paths.ca}`, `cert-file=${paths.cert}`, `key-file=${paths.key}`, "client-cert-auth"];
    return `  ${shellCommand(...all.map((flag) => `--${prefix}${flag}`))}\n`;
  });
  return `Wrote the certificates of the member ${JSON.stringify(name)}. They give access to all data. Start it with:\n${flags.join("")}`;
}
