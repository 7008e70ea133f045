/** Checks for clusters in which only some members keep the extension state. */
import { expect } from "vitest";
import {
  ctlOk,
  ownBinary,
  type ServerCluster,
  type ServerMember,
  type ServerProgram,
  waitFor,
} from "../../support/index.ts";
import { hashes } from "./support.ts";

export const quickElections: readonly string[] = ["--heartbeat-interval=50", "--election-timeout=500"];

/** Gives the members the zones `PREFIX-m1`, `PREFIX-m2`, … from their next start on. Other programs ignore them. */
export function assignZones({ members }: ServerCluster, prefix: string): void {
  for (const member of members) member.env["QUORATE_ZONE"] = `${prefix}-${member.name}`;
}

/** Checks that a running member of this version has never been fenced, and has fenced no other member. */
export function expectNoFence(member: ServerMember): void {
  if (member.program !== "quorate") return;
  expect(member.process.exit, member.process.tail()).toBeUndefined();
  const fences = member.process.output.split("\n").filter((line) => /fenc/i.test(line));
  expect(fences, member.name).toEqual([]);
}

/** Starts another program on the directory of a running member. */
export async function swapProgram(member: ServerMember, program: ServerProgram, end: "stop" | "kill"): Promise<void> {
  expectNoFence(member);
  await member[end]();
  member.program = program;
  member.start();
  await member.ready();
}

/** Returns the name, state and zone of each member, as `asked` reports them. */
async function statesAt(asked: ServerMember): Promise<string[]> {
  const tool = { program: ownBinary("quoratectl"), endpoints: [asked.clientUrl] };
  const { members } = JSON.parse(await ctlOk(["member", "status", "-w", "json"], tool)) as {
    members: { name: string; state: string; reason: string; zone: string }[];
  };
  // These tests restart members in quick succession.
  const runs = (state: string): boolean => state === "healthy" || state === "crash-looping";
  return members
    .map(({ name, state, reason, zone }) => `${name} ${runs(state) ? "runs" : `${state} (${reason})`} ${zone}`)
    .sort();
}

/**
 * Waits until all members have caught up and have equal hashes, and exactly those of this version have their zones.
 *
 * @param allKnowZones the other programs are releases that have zones too.
 */
export async function expectAgreement({ members }: ServerCluster, allKnowZones = false): Promise<void> {
  const zoneOf = ({ program, env }: ServerMember): string =>
    allKnowZones || program === "quorate" ? `${env["QUORATE_ZONE"]}` : "";
  const expected = members.map((member) => `${member.name} runs ${zoneOf(member)}`);
  for (const asked of members.filter(({ program }) => program === "quorate")) {
    await waitFor(`${asked.name} to report ${expected.join(", ")}`, async () => {
      const states = (await statesAt(asked)).join(", ");
      if (states === expected.join(", ")) return true;
      throw new Error([states, ...members.map(({ name, process }) => `${name}:\n${process.tail(12)}`)].join("\n"));
    });
    expectNoFence(asked);
  }
  expect((await hashes(members)).distinct).toHaveLength(1);
}
