/** The commands lease grant, revoke, timetolive, list and keep-alive. */
import { leaseHex, type LeaseId, toLeaseId } from "@quorate/base";
import type { KeepAliveOptions } from "@quorate/client";
import { CommandError, Exit } from "../io.ts";
import { goQuote } from "../print/go-text.ts";
import type { CtlCommand } from "./command.ts";
import { type Context, toCommandError } from "./context.ts";
import { parseDecimal, parseHexLease } from "../numbers.ts";
import {
  grantPrintout,
  keepAlivePrintout,
  leasesPrintout,
  revokePrintout,
  timeToLivePrintout,
} from "../print/lease-printouts.ts";
import { defineCommand } from "../tool.ts";

function badArgs(message: string): CommandError {
  return new CommandError(Exit.badArgs, message);
}

function leaseArgument(c: Context, otherwise: string): LeaseId {
  const [text] = c.args;
  if (text === undefined || c.args.length !== 1) throw badArgs(otherwise);
  const id = parseHexLease(text);
  if (typeof id === "bigint") return toLeaseId(id);
  throw badArgs(`bad lease ID arg (strconv.ParseInt: parsing ${goQuote(text)}: ${id.why}), expecting ID in Hex`);
}

/** Waits for a call. etcdctl starts the message of its failure with `introduction`. */
async function ask<T>(c: Context, introduction: string, call: Promise<T>): Promise<T> {
  try {
    return await c.ask(call);
  } catch (error) {
    if (!(error instanceof CommandError)) throw error;
    throw new CommandError(error.exitCode, `${introduction} (${error.message})`, error.explanation);
  }
}

/** Waits for a call whose failure has the exit status of a bad connection. */
async function askConnected<T>(call: Promise<T>): Promise<T> {
  try {
    return await call;
  } catch (error) {
    throw toCommandError(error, Exit.badConnection);
  }
}

const grant: CtlCommand = {
  path: ["lease", "grant"],
  usage: "<ttl>",
  help: "Creates a lease that expires after ttl seconds if it is not renewed",
  options: [],
  async run(c) {
    const [text] = c.args;
    if (text === undefined || c.args.length !== 1) throw badArgs("lease grant command needs TTL argument");
    const ttl = parseDecimal(text);
    if (typeof ttl !== "number") throw badArgs(`bad TTL (strconv.ParseInt: parsing ${goQuote(text)}: ${ttl.why})`);
    const print = c.printer();
    print(grantPrintout(await ask(c, "failed to grant lease", (await c.client()).leaseGrant(ttl))));
    return Exit.success;
  },
};

const revoke: CtlCommand = {
  path: ["lease", "revoke"],
  usage: "<leaseID>",
  help: "Revokes a lease and deletes its keys",
  options: [],
  async run(c) {
    const id = leaseArgument(c, "lease revoke command needs 1 argument");
    const print = c.printer();
    print(revokePrintout(id, await ask(c, "failed to revoke lease", (await c.client()).leaseRevoke(id))));
    return Exit.success;
  },
};

const timeToLive: CtlCommand = defineCommand({
  path: ["lease", "timetolive"],
  usage: "<leaseID> [options]",
  help: "Prints the remaining TTL of a lease, and its keys with --keys",
  options: [["keys", "bool", "false", "Print the keys of the lease"]],
  async run(c) {
    const id = leaseArgument(c, "lease timetolive command needs lease ID as argument");
    const print = c.printer();
    const withKeys = c.options.keys;
    print(timeToLivePrintout(await askConnected((await c.client()).leaseTimeToLive(id, withKeys)), withKeys));
    return Exit.success;
  },
});

const list: CtlCommand = {
  path: ["lease", "list"],
  usage: "",
  argumentsMax: 0,
  help: "Lists all leases",
  options: [],
  async run(c) {
    const print = c.printer();
    print(leasesPrintout(await askConnected((await c.client()).leases())));
    return Exit.success;
  },
};

const keepAlive: CtlCommand = defineCommand({
  path: ["lease", "keep-alive"],
  usage: "[options] <leaseID>",
  help: "Renews a lease until interrupted; fails when the lease is lost",
  options: [["once", "bool", "false", "Renew the lease only once"]],
  async run(c) {
    const id = leaseArgument(c, "lease keep-alive command needs lease ID as argument");
    const print = c.printer();
    const client = await c.lastingClient();
    if (c.options.once) {
      print(keepAlivePrintout(await askConnected(client.leaseKeepAliveOnce(id))));
      return Exit.success;
    }
    const onFailed: KeepAliveOptions["onFailed"] = ({ reason, explanation }) => {
      if (reason === "NO_QUORUM") c.explain(explanation);
    };
    try {
      for await (const answer of client.leaseKeepAlive(id, { onFailed })) print(keepAlivePrintout(answer));
    } catch (error) {
      throw toCommandError(error, Exit.badConnection);
    }
    if (c.options.writeOut === "simple") c.io.out(`lease ${leaseHex(id)} expired or revoked.\n`);
    throw new CommandError(Exit.error, `lease ${leaseHex(id)} has ended, or was not renewed in time`);
  },
});

export const leaseCommands: readonly CtlCommand[] = [grant, revoke, timeToLive, list, keepAlive];
