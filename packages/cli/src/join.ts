/** The command `quorate join`. */
import { cleanSetting, settingItems } from "@quorate/base";
import { EndpointError, parseEndpoint, type User } from "@quorate/client";
import { runServer } from "@quorate/daemon";
import { type ClusterJoinRequest, joinLauncher } from "@quorate/daemon/join";
import { printHelp, printUsageError } from "./help-output.ts";
import { memberUsage } from "./member-usage.ts";
import { warnOfStrayCharacters } from "./pflag.ts";
import { processStreams } from "./process-streams.ts";

const usage = `Usage: quorate join CLIENT_URL[,CLIENT_URL...] --name NAME --data-dir DIR [--replace OLD] [--learner] [--user NAME:PASSWORD] [flags]

Starts a new member of the running cluster at CLIENT_URL. It joins as a learner, and gets its vote when it has caught up.
With data in its directory, the same command line is an ordinary start.

  --name NAME      The name of the new member.
  --replace OLD    Swap this member for OLD, a name or an ID, in one change. Also QUORATE_REPLACE.
  --learner        Stay a learner. Also QUORATE_LEARNER=true.
  --user NAME:PASSWORD
                   A user with the role root, if the cluster uses authentication. Also QUORATE_USER, which ps does not show.

All flags of 'quorate --help' apply, such as --data-dir and --zone. The URL flags have these defaults:

  --initial-advertise-peer-urls   --listen-peer-urls, or port 2380 at the address with which this machine reaches the cluster
  --listen-peer-urls              the advertised peer URLs
  --advertise-client-urls         --listen-client-urls, or the host of the peer URL, at the port below the peer port
  --listen-client-urls            the advertised client URLs

For an https CLIENT_URL, it trusts --trusted-ca-file, and shows --client-cert-file or else --cert-file.
`;

export class JoinUsageError extends Error {}

export interface JoinArguments extends ClusterJoinRequest {
  /** The flags of the server. */
  readonly rest: readonly string[];
}

function parseUser(text: string): User | undefined {
  if (cleanSetting(text) === "") return undefined;
  warnOfStrayCharacters("the value of --user", text, (warning) => process.stderr.write(warning));
  const [, name, password] = /^([^:]+):(.+)$/s.exec(text) ?? [];
  if (name === undefined || password === undefined) throw new JoinUsageError("--user needs the form NAME:PASSWORD");
  return { name, password };
}

/** @throws JoinUsageError, EndpointError */
export function parseJoinLine(
  args: readonly string[],
  { QUORATE_REPLACE = "", QUORATE_LEARNER = "", QUORATE_USER = "" }: NodeJS.ProcessEnv,
): JoinArguments {
  const [urls = "", ...typed] = args;
  const ofVariables = Object.entries({ replace: QUORATE_REPLACE, learner: QUORATE_LEARNER }).flatMap(([name, value]) =>
    cleanSetting(value) === "" ? [] : `--${name}=${cleanSetting(value)}`,
  );
  const flags = [...ofVariables, ...typed];
  const endpoints = urls.startsWith("-") ? [] : settingItems(cleanSetting(urls));
  const [first] = endpoints.map((url) => parseEndpoint(url));
  if (first === undefined)
    throw new JoinUsageError("the first argument must be a client URL of the cluster, such as http://10.0.0.1:2379");
  const rest: string[] = [];
  let replace: string | undefined;
  let isLearner = false;
  let user = QUORATE_USER;
  for (let at = 0; at < flags.length; at++) {
    const { name, value } =
      /^--?(?<name>replace|learner|user)(?:=(?<value>.*))?$/.exec((flags[at] as string).trimEnd())?.groups ?? {};
    if (name === undefined) rest.push(flags[at] as string);
    else if (name === "user") user = value ?? flags[++at] ?? ":";
    else if (name === "learner") {
      if (!["true", "false"].includes(value ?? "true")) throw new JoinUsageError("--learner is true or false");
      isLearner = value !== "false";
    } else {
      const old = cleanSetting(value ?? flags[++at] ?? "");
      if (old === "" || old.startsWith("-") || replace !== undefined)
        throw new JoinUsageError("--replace needs the name or the ID of one member");
      replace = old;
    }
  }
  return { endpoints, replace, isLearner, user: parseUser(user), rest };
}

/** Leaves out the variables that only `quorate join` reads, which the server would report as unknown. */
export function withoutJoinVariables(all: NodeJS.ProcessEnv): NodeJS.ProcessEnv {
  const { QUORATE_REPLACE: _replace, QUORATE_LEARNER: _learner, QUORATE_USER: _user, ...variables } = all;
  return variables;
}

/** @param args the arguments after `join`. Returns the exit code. */
export async function runJoin(args: readonly string[]): Promise<number> {
  if (args.some((arg) => /^--?h(elp)?$/.test(arg))) {
    printHelp(processStreams, usage);
    return 0;
  }
  let line: JoinArguments;
  try {
    line = parseJoinLine(args, process.env);
  } catch (error) {
    if (!(error instanceof JoinUsageError || error instanceof EndpointError)) throw error;
    printUsageError(processStreams, "quorate join", `${error.message}\n`, `\n${usage}`);
    return 2;
  }
  return await runServer(
    line.rest,
    withoutJoinVariables(process.env),
    memberUsage("quorate join", ["replace", "learner", "user"]),
    joinLauncher(line, line.rest),
  );
}
