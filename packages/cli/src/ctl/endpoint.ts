/** The commands endpoint health, endpoint status, endpoint hashkv and move-leader. */
import { durationText, errorText, noMember } from "@quorate/base";
import { KvError, type Member } from "@quorate/api";
import { ClientError, type Client, findForeignUrls } from "@quorate/client";
import { CommandError, Exit } from "../io.ts";
import { hashPrintout, healthPrintout, moveLeaderPrintout, statusPrintout } from "../print/cluster-printouts.ts";
import type { EndpointHash, EndpointStatus, EndpointHealth } from "../print/rows.ts";
import { defineCommand } from "../tool.ts";
import type { CtlCommand } from "./command.ts";
import { callText, type Context, type ContextWith } from "./context.ts";
import { longCall } from "./long-call.ts";
import { findMemberId } from "./member-name.ts";

export const clusterOption = ["cluster", "bool", "false", "Use the client URLs of all members"] as const;

/** Returns the endpoints of the command line, or with `--cluster` the client URLs of all members. */
export async function selectedEndpoints(c: ContextWith<typeof clusterOption>): Promise<readonly string[]> {
  if (!c.options.cluster) return c.endpoints;
  const members = await listedMembers(c);
  const urls = members.flatMap(({ clientUrls }) => clientUrls);
  const foreign = await findForeignUrls(await c.callerOptions(), members);
  if (foreign === undefined) return urls;
  if (members.length === 1) return [...new Set(urls.map((url) => (foreign.urls.includes(url) ? foreign.called : url)))];
  throw new CommandError(
    Exit.error,
    `the members advertise ${foreign.urls.join()}, but from this machine another store answers there`,
    "Nothing was done. Leave out --cluster, and give the address of each member in --endpoints.",
  );
}

async function listedMembers(c: Context): Promise<readonly Member[]> {
  try {
    return (await (await c.client()).memberList()).members;
  } catch (error) {
    const message = `failed to fetch endpoints from etcd cluster member list: ${failureText(error)}`;
    throw new CommandError(Exit.error, message, isCallFailure(error) ? error.explanation : undefined);
  }
}

export function failureText(error: unknown): string {
  if (error instanceof KvError || error instanceof ClientError) return callText(error);
  return errorText(error);
}

/** Tells whether an error is an expected failure of a call. Other errors are bugs and must be thrown again. */
export function isCallFailure(error: unknown): error is KvError | ClientError | CommandError {
  return error instanceof KvError || error instanceof ClientError || error instanceof CommandError;
}

const alarmNames: readonly string[] = ["UNKNOWN", "NOSPACE", "CORRUPT"];

async function alarmProblem(client: Client): Promise<string> {
  try {
    const { alarms } = await client.alarm({});
    if (alarms.length === 0) return "";
    return `Active Alarm(s): ${alarms.map(({ alarm }) => `${alarmNames[alarm] ?? "UNKNOWN"} `).join("")}`;
  } catch (error) {
    if (!isCallFailure(error)) throw error;
    return "Unable to fetch the alarm list";
  }
}

async function healthOf(c: Context, endpoint: string): Promise<[EndpointHealth, explanation?: string | undefined]> {
  const key = new TextEncoder().encode("health");
  const startMs = c.io.nowMs();
  const took = (): string => durationText(c.io.nowMs() - startMs);
  let client: Client;
  try {
    client = await c.client([endpoint]);
  } catch (error) {
    if (!isCallFailure(error)) throw error;
    return [{ endpoint, health: false, took: "", error: failureText(error) }, error.explanation];
  }
  try {
    await client.range({ key });
  } catch (error) {
    if (!isCallFailure(error)) throw error;
    // The read went through consensus even if the user has no permission for the key.
    const denied = error instanceof KvError && error.code === "permissionDenied";
    if (!denied) return [{ endpoint, health: false, took: took(), error: failureText(error) }, error.explanation];
  }
  const lasted = took();
  const error = await alarmProblem(client);
  return [{ endpoint, health: error === "", took: lasted, error }];
}

const health: CtlCommand = defineCommand({
  path: ["endpoint", "health"],
  usage: "",
  argumentsMax: 0,
  help: "Checks the health of endpoints with a linearizable read",
  options: [clusterOption],
  async run(c) {
    const print = c.printer();
    const endpoints = await selectedEndpoints(c);
    const answers: Awaited<ReturnType<typeof healthOf>>[] = [];
    // Prints the endpoints in the order in which they answered.
    await Promise.all(endpoints.map(async (endpoint) => answers.push(await healthOf(c, endpoint))));
    const list = answers.map(([one]) => one);
    print(healthPrintout(list));
    for (const [, explanation] of answers) c.explain(explanation);
    if (list.some((h) => h.error !== "")) throw new CommandError(Exit.error, "unhealthy cluster");
    return Exit.success;
  },
});

const status: CtlCommand = defineCommand({
  path: ["endpoint", "status"],
  usage: "",
  argumentsMax: 0,
  help: "Prints the status of endpoints",
  options: [clusterOption],
  async run(c) {
    const print = c.printer();
    const list: EndpointStatus[] = [];
    let failed = false;
    for (const endpoint of await selectedEndpoints(c)) {
      try {
        list.push({ endpoint, status: await (await c.client([endpoint])).status() });
      } catch (error) {
        if (!isCallFailure(error)) throw error;
        failed = true;
        c.io.err(`Failed to get the status of endpoint ${endpoint} (${failureText(error)})\n`);
        c.explain(error.explanation);
      }
    }
    print(statusPrintout(list));
    return failed ? Exit.error : Exit.success;
  },
});

const hashkv: CtlCommand = defineCommand({
  path: ["endpoint", "hashkv"],
  usage: "",
  argumentsMax: 0,
  help: "Prints the hash of the data of each endpoint",
  options: [clusterOption, ["rev", "int", "0", "Last revision to include; 0 means all"]],
  async run(c) {
    const print = c.printer();
    const list: EndpointHash[] = [];
    let last = "";
    for (const endpoint of await selectedEndpoints(c)) {
      try {
        const client = await c.client([endpoint]);
        const hash = await longCall(c, client, (options) => client.hashKv(c.options.rev, options));
        list.push({ endpoint, hash });
      } catch (error) {
        if (!isCallFailure(error)) throw error;
        last = failureText(error);
        c.io.err(`Failed to get the hash of endpoint ${endpoint} (${last})\n`);
        c.explain(error.explanation);
      }
    }
    print(hashPrintout(list));
    if (last !== "") throw new CommandError(Exit.error, last);
    return Exit.success;
  },
});

const moveLeader: CtlCommand = {
  path: ["move-leader"],
  usage: "<name or ID>",
  help: "Transfers leadership to another member",
  options: [],
  async run(c) {
    const print = c.printer();
    if (c.args.length !== 1) throw new CommandError(Exit.badArgs, "move-leader command needs 1 argument");
    const target = await findMemberId(c, c.args[0] as string);
    let last = noMember;
    for (const endpoint of c.endpoints) {
      const client = await c.client([endpoint]);
      const { header, leader } = await c.ask(client.status());
      last = header?.memberId ?? noMember;
      if (header?.memberId !== leader) continue;
      print(moveLeaderPrintout(leader, target, await c.ask(client.moveLeader(target))));
      return Exit.success;
    }
    const message = `no leader endpoint given at [${c.endpoints.join(" ")}]`;
    try {
      // A follower refuses this, and says where the leader is, or which members are missing.
      const client = await c.client(c.endpoints.slice(-1));
      print(moveLeaderPrintout(last, target, await client.moveLeader(target)));
      return Exit.success;
    } catch (error) {
      if (!isCallFailure(error)) throw error;
      throw new CommandError(Exit.badArgs, message, error.explanation);
    }
  },
};

export const endpointCommands: readonly CtlCommand[] = [health, status, hashkv, moveLeader];
