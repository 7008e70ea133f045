/** The commands member add, remove, update, promote and list. */
import {
  encodeMemberAddResponse,
  encodeMemberListResponse,
  encodeMemberPromoteResponse,
  encodeMemberRemoveResponse,
  encodeMemberUpdateResponse,
  type MemberAddResponse,
} from "@quorate/api";
import { type MemberId, settingItems, toMemberId } from "@quorate/base";
import { CommandError, Exit } from "../io.ts";
import { assignment } from "../print/assignment.ts";
import { memberChangePrintout, memberListPrintout } from "../print/cluster-printouts.ts";
import { defineCommand } from "../tool.ts";
import type { CtlCommand } from "./command.ts";
import type { Context, ContextWith } from "./context.ts";
import { membersBeforeRemoval, removalWarnings } from "./removal-warnings.ts";
import { parseIsSerializable } from "./kv-requests.ts";
import { memberChangeCommands } from "./member-change.ts";
import { findMemberId } from "./member-name.ts";
import { memberStatus } from "./member-status.ts";

function badArgs(message: string): CommandError {
  return new CommandError(Exit.badArgs, message);
}

function memberArgument(c: Context): Promise<MemberId> {
  if (c.args.length !== 1) throw badArgs("member ID is not provided");
  return findMemberId(c, c.args[0] as string, (why) => `bad member ID arg (${why}), expecting ID in Hex`);
}

const peerUrls = ["peer-urls", "string", "", "Peer URLs, separated by commas"] as const;

function peerUrlsOf(c: ContextWith<typeof peerUrls>): string[] {
  const urls = settingItems(c.options.peerUrls);
  if (urls.length === 0) throw badArgs("member peer urls not provided");
  return urls;
}

/** Returns the environment variables with which to start the new member. */
function environment(name: string, urls: string, response: MemberAddResponse): string {
  const cluster = response.members.flatMap((member) => {
    const known = member.id === response.member?.id ? name : member.name;
    return member.peerUrls.map((url) => `${known}=${url}`);
  });
  return [
    "",
    assignment("ETCD_NAME", name),
    assignment("ETCD_INITIAL_CLUSTER", cluster.join(",")),
    assignment("ETCD_INITIAL_ADVERTISE_PEER_URLS", urls),
    'ETCD_INITIAL_CLUSTER_STATE="existing"',
    "",
  ].join("\n");
}

const add: CtlCommand = defineCommand({
  path: ["member", "add"],
  usage: "<memberName> [options]",
  help: "Adds a member to the cluster",
  options: [peerUrls, ["learner", "bool", "false", "Add it as a learner, which has no vote until it is promoted"]],
  async run(c) {
    const print = c.printer();
    const name = c.args[0];
    if (name === undefined) throw badArgs("member name not provided");
    if (c.args.length > 1) {
      const urls = c.args.filter((arg) => arg.toLowerCase().startsWith("http"));
      throw badArgs(`too many arguments${urls.map((url) => `, did you mean --peer-urls=${url}`).join("")}`);
    }
    const response = await c.ask((await c.client()).memberAdd(peerUrlsOf(c), c.options.learner));
    const id = response.member?.id ?? toMemberId(0n);
    print(memberChangePrintout({ kind: "add", id, response, encoded: encodeMemberAddResponse(response) }));
    if (c.options.writeOut === "simple") {
      c.io.out(environment(name, peerUrlsOf(c).join(","), response));
    }
    return Exit.success;
  },
});

const remove: CtlCommand = {
  path: ["member", "remove"],
  usage: "<name or ID>",
  help: "Removes a member from the cluster",
  options: [],
  async run(c) {
    const print = c.printer();
    const id = await memberArgument(c);
    const before = await membersBeforeRemoval(c);
    const response = await c.ask((await c.client()).memberRemove(id));
    print(memberChangePrintout({ kind: "remove", id, response, encoded: encodeMemberRemoveResponse(response) }));
    c.io.err(removalWarnings(before, c.options.given("cluster-key")));
    return Exit.success;
  },
};

const update: CtlCommand = defineCommand({
  path: ["member", "update"],
  usage: "<name or ID> [options]",
  help: "Updates the peer URLs of a member",
  options: [peerUrls],
  async run(c) {
    const print = c.printer();
    const id = await memberArgument(c);
    const response = await c.ask((await c.client()).memberUpdate(id, peerUrlsOf(c)));
    print(memberChangePrintout({ kind: "update", id, response, encoded: encodeMemberUpdateResponse(response) }));
    return Exit.success;
  },
});

const promote: CtlCommand = {
  path: ["member", "promote"],
  usage: "<name or ID>",
  help: "Promotes a learner to a voting member",
  options: [],
  async run(c) {
    const print = c.printer();
    const id = await memberArgument(c);
    const response = await c.ask((await c.client()).memberPromote(id));
    print(memberChangePrintout({ kind: "promote", id, response, encoded: encodeMemberPromoteResponse(response) }));
    return Exit.success;
  },
};

const list: CtlCommand = defineCommand({
  path: ["member", "list"],
  usage: "",
  argumentsMax: 0,
  help: "Lists all members: ID, status, name, peer URLs, client URLs, is learner",
  options: [["consistency", "string", "l", "l for linearizable, s for serializable (may be outdated)"]],
  async run(c) {
    const print = c.printer();
    const linearizable = !parseIsSerializable(c.options.consistency);
    const response = await c.ask((await c.client()).memberList(linearizable));
    print(memberListPrintout(response, encodeMemberListResponse(response)));
    return Exit.success;
  },
});

export const memberCommands: readonly CtlCommand[] = [
  add,
  remove,
  update,
  promote,
  list,
  memberStatus,
  ...memberChangeCommands,
];
