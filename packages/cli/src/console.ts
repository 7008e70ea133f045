/** `quorate console` serves a page that shows a cluster of Quorate or etcd. */
import { errorText } from "@quorate/base";
import { ConsoleServer, type Target } from "@quorate/console";
import { systemConnect } from "./connect.ts";
import type { Context } from "./ctl/context.ts";
import { userOfOptions } from "./ctl/user-of-options.ts";
import { commandStartOf, diagnosisOf } from "./ctl/diagnosis.ts";
import { globalOptions } from "./ctl/global-options.ts";
import { prepareContext } from "./ctl/run-commands.ts";
import { printHelp, printUsageError } from "./help-output.ts";
import { CommandError, Exit, type Io } from "./io.ts";
import { guestIo, nodeIo } from "./node-io.ts";
import { defaultOptions, type Options, parseOptions, UsageError } from "./pflag.ts";

const options = [
  ...globalOptions,
  ["port", "uint", "0", ""],
  ["allow-changes", "bool", "false", ""],
  ["help", "bool", "false", "", { letter: "h" }],
] as const;

const help = `Shows a cluster of Quorate or etcd in the browser: its quorum, members, keys, locks and space.

  quorate console [--peers HOST,... | --endpoints URL,...] [--allow-changes] [--port N]

  --allow-changes   Let the page change the cluster. Otherwise it only shows the commands.
  --port N          The port at 127.0.0.1. Default: a free one. From another machine, use ssh -L.

It connects like quoratectl, with --credentials, --cluster-key, --cacert, --cert, --key, --user, and the variables
such as QUORATE_PEERS, QUORATE_CLUSTER_KEY and ETCDCTL_ENDPOINTS.
`;

/** Options of quoratectl that would have no effect. */
const unused = ["write-out", "hex"] as const;

export interface RunningConsole {
  /** The address of the page, including the access token. */
  readonly url: string;
  close(): Promise<void>;
}

async function serve(
  c: Context,
  { allowChanges: allowsChanges, port }: Options<typeof options>,
): Promise<RunningConsole> {
  try {
    const callerOptions = await c.callerOptions();
    const target: Target = {
      options: callerOptions,
      user: userOfOptions(callerOptions),
      diagnosis: await diagnosisOf(c),
      commandStart: commandStartOf(c),
    };
    const server = c.own(new ConsoleServer(target, allowsChanges));
    const url = await server.listen(port).catch((error: unknown) => {
      throw new CommandError(Exit.error, `--port ${port}: ${errorText(error)}`);
    });
    return { url, close: () => c.close() };
  } catch (error) {
    await c.close();
    throw error;
  }
}

/** @returns undefined after the help was printed. @throws UsageError, CommandError */
async function start(args: readonly string[], io: Io): Promise<RunningConsole | undefined> {
  const given = defaultOptions(options);
  const [word] = parseOptions(args, given);
  if (given.help) {
    printHelp(io, help);
    return undefined;
  }
  if (word !== undefined)
    throw new UsageError(`unknown argument ${JSON.stringify(word)}; name members with --endpoints`);
  for (const name of unused) if (given.given(name)) throw new UsageError(`--${name} has no effect on the console`);
  return await serve(await prepareContext(io, given, []), given);
}

/** Serves the console of `quorate dev`. It ignores the user's environment variables, which are for another cluster. */
export function startOwnConsole(endpoints: string, allowsChanges: boolean): Promise<RunningConsole | undefined> {
  return start([`--endpoints=${endpoints}`, `--allow-changes=${allowsChanges}`], {
    ...guestIo(systemConnect),
    variables: {},
  });
}

/** Runs until SIGINT or SIGTERM. Returns the exit status. */
export async function runConsole(args: readonly string[]): Promise<number> {
  const io = nodeIo(systemConnect);
  try {
    const running = await start(args, io);
    if (running === undefined) return Exit.success;
    const stopped = new Promise((resolve) => io.onInterrupt(resolve));
    io.out(`The console is at ${running.url}\nCtrl-C stops it.\n`);
    await stopped;
    await running.close();
    return Exit.success;
  } catch (error) {
    if (!(error instanceof UsageError || error instanceof CommandError)) throw error;
    if (error instanceof UsageError) printUsageError(io, "quorate console", error.lines, `\n${help}`);
    else io.err(`Error: ${error.message}\n`);
    return error instanceof CommandError ? error.exitCode : Exit.error;
  }
}
