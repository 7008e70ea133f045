import { ctlOk, type ServerMember, waitFor } from "../../support/index.ts";

/** A member in the output of `member list`. The ID is hexadecimal. */
export interface ListedMember {
  readonly id: string;
  readonly status: "started" | "unstarted";
  readonly name: string;
  readonly peerUrls: string;
  readonly clientUrls: string;
  readonly isLearner: boolean;
}

/** Returns the member list of a member, read with etcdctl 3.4. */
export async function listedBy(member: ServerMember): Promise<ListedMember[]> {
  const output = await ctlOk(["member", "list"], { endpoints: [member.clientUrl] });
  return output
    .trimEnd()
    .split("\n")
    .map((line) => {
      const [id = "", status = "", name = "", peerUrls = "", clientUrls = "", learner = ""] = line.split(", ");
      return {
        id,
        status: status as ListedMember["status"],
        name,
        peerUrls,
        clientUrls,
        isLearner: learner === "true",
      };
    });
}

/** Like {@link listedBy}, but with all changes that other members have acknowledged. */
export async function currentListOf(member: ServerMember): Promise<ListedMember[]> {
  // The health check makes a linearizable read, and `member list` of etcdctl 3.4 does not.
  await member.ready();
  return await listedBy(member);
}

/** Returns the ID of a member, as `contact` lists it. */
export async function idOf(contact: ServerMember, member: ServerMember): Promise<string> {
  const found = (await listedBy(contact)).find(
    ({ peerUrls, name }) => name === member.name || peerUrls === member.peerUrl,
  );
  if (found === undefined) throw new Error(`${contact.name} does not list ${member.name}`);
  return found.id;
}

/**
 * Repeats a membership change while it fails with `unhealthy cluster`. Members must be connected for five seconds
 * first.
 */
export function onceHealthy(args: readonly string[], contact: ServerMember, api: 2 | 3 = 3): Promise<string> {
  return waitFor(`etcdctl ${args.join(" ")}`, () => ctlOk(args, { endpoints: [contact.clientUrl], api }), {
    intervalMs: 250,
  });
}

/** Returns the variables that `member add` prints for the new member. */
export function printedVariables(output: string): Record<string, string> {
  return Object.fromEntries(
    [...output.matchAll(/^(ETCD_\w+)="(.*)"$/gm)].map(([, name = "", value = ""]) => [name, value]),
  );
}

/** Starts a member with the variables that `member add` has printed. Flags contain only the remaining settings. */
export function startAsPrinted(member: ServerMember, output: string, extra: readonly string[] = []): void {
  member.env = printedVariables(output);
  member.flags = [
    `--data-dir=${member.dataDir}`,
    `--listen-peer-urls=${member.peerUrl}`,
    `--listen-client-urls=${member.clientUrl}`,
    `--advertise-client-urls=${member.clientUrl}`,
    `--initial-advertise-peer-urls=${member.peerUrl}`,
    ...extra,
  ];
  delete member.env["ETCD_INITIAL_ADVERTISE_PEER_URLS"]; // The v2 API does not print it, so a flag sets it.
  member.start();
}
