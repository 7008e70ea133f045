/** Words what makes a member slow. The log, the status, the console and doctor use the same sentences. */
import { hexId } from "@quorate/base";
import { halvesOf } from "./cluster-status.ts";
import type { MemberHealth, Slowness } from "./gen/quorate.gen.ts";
import { hasQuorum } from "./tolerance.ts";
import { waitsForVote } from "./vote-wait.ts";

export type SlowCause = "cpu" | "wal" | "database" | "network";

export interface KnownSlowness extends Slowness {
  cause: SlowCause;
}

/** `fault` follows the name of a member. */
export const slowCauses: Readonly<Record<SlowCause, { readonly fault: string; readonly advice: string }>> = {
  cpu: {
    fault: "lacks CPU",
    advice:
      "Remove its CPU limit, and give it a higher share of the CPU: CPUWeight=1000 or more with systemd, or a request of one CPU " +
      "in Kubernetes. Otherwise move busy programs away, and check that the machine is neither swapping nor paused.",
  },
  wal: {
    fault: "has a slow disk",
    advice: "Give its WAL a disk of its own with --wal-dir, best an SSD, or stop what else writes there.",
  },
  database: {
    fault: "has a slow disk",
    advice: "Give its --data-dir a faster disk, best an SSD, or stop what else uses that disk.",
  },
  network: {
    fault: "has a slow network",
    advice: "Check its network link for lost packets, and for other traffic that fills it.",
  },
};

const isKnown = (one: Slowness): one is KnownSlowness => Object.hasOwn(slowCauses, one.cause);

/** Returns the reports of `member` that point at its own machine. A link has two ends, so most others must be fast. */
export function slownessOf(member: MemberHealth, members: readonly MemberHealth[]): KnownSlowness[] {
  const others = members.filter(({ id, isForeign, state }) => id !== member.id && !isForeign && state === "healthy");
  const fast = others.filter(({ slowness }) => slowness.length === 0).length;
  const isOwnLink = fast >= 2 && 2 * fast > others.length;
  return member.slowness
    .filter(isKnown)
    .filter(({ cause }) => (cause === "network" ? isOwnLink : cause === "cpu" || member.state !== "stalled"));
}

/** Returns what is wrong with a member, as words that follow its name. Empty if it is healthy and fast. */
export function faultPhrases(member: MemberHealth, members: readonly MemberHealth[]): string[] {
  const state = member.transfer?.obstacle ? "does not catch up" : `is ${member.state}`;
  const slow = slownessOf(member, members).map(({ cause }) => slowCauses[cause].fault);
  const vote = waitsForVote(member) ? ["waits for its vote"] : [];
  return [...(member.state === "healthy" ? vote : [state]), ...new Set(slow)];
}

/** Tells whether the running voters are a quorum only together with those whose disks hang. That needs no recovery. */
export function waitsForDisks(members: readonly MemberHealth[]): boolean {
  const isQuorum = (...states: MemberHealth["state"][]): boolean =>
    hasQuorum(
      halvesOf(members).map((half) => half.map(({ state }) => ({ zone: "", isHealthy: states.includes(state) }))),
    );
  return isQuorum("healthy", "catching-up", "stalled") && !isQuorum("healthy", "catching-up");
}

/** Says why these voters do not store the newest entries. */
export function writeStallText(voters: readonly MemberHealth[]): string {
  const texts = voters.map(({ name, id, state, reason }) => {
    const what = state === "healthy" ? "answers, but has not stored the newest entries" : `is ${state}`;
    return `${name || hexId(id)} ${what}${reason === "" ? "" : ` (${reason})`}`;
  });
  return texts.sort().join("; ");
}

export const writeStallAdvice =
  "Repair the disks or the network of these voters, or start those that are down. Writes then continue by themselves, and no acknowledged write is lost.";
