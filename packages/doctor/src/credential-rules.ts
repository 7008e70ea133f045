/** Finds credentials of a cluster key that can do more than the operator may think. */
import { enableAuthCommands, limitUserCommands } from "@quorate/api";
import type { RuleContext } from "./rule-context.ts";
import { counted, type Finding, warning } from "./finding.ts";
import type { Observation, ObservedMember } from "./observation.ts";

const usersShownMax = 10;

/** Undefined if the member has not told. Empty for etcd, which reads no revocations. */
function revocationsAt({ view, isForeign }: ObservedMember): readonly string[] | undefined {
  if (view?.health !== undefined) return view.health.clusterKey?.revocations ?? [];
  return isForeign && view?.metrics?.samples("quorate_cluster_key_signs").length === 0 ? [] : undefined;
}

/** A member that has dropped a generation has dropped its revocations too. */
const oldestGeneration = ({ view }: ObservedMember): number => view?.health?.clusterKey?.generations[0]?.number ?? 0;

const allRevocations = (members: readonly ObservedMember[], own: readonly string[]): string[] => [
  ...new Set([...own, ...members.flatMap((member) => revocationsAt(member) ?? [])]),
];

/** @param own those in the cluster key that doctor was given. */
export function revocationFindings({ observation }: RuleContext, own: readonly string[]): Finding[] {
  return observation.members.flatMap((member) => {
    const { label, view, outdatedKey } = member;
    const copy = { text: "Copy the newest file of the cluster key to it. Then run doctor again.", on: label };
    const sources = observation.members.filter((one) => oldestGeneration(one) >= oldestGeneration(member));
    const all = allRevocations(sources, own);
    const hasWholeFile = [own, ...sources.map(revocationsAt)].some((some) => some?.length === all.length);
    const missing = all.filter((one) => revocationsAt(member)?.includes(one) === false);
    if (missing.length === 0 && outdatedKey === "") return [];
    const merge = {
      text: "No file has all revocations. Append those of each OTHER file to one FILE, and copy that to every member.",
      command: "sed -n '/BEGIN QUORATE REVOCATIONS/,/END QUORATE REVOCATIONS/p' OTHER >> FILE",
    };
    if (outdatedKey !== "") {
      const title = `${label} runs, but refuses clients, because its cluster key is outdated`;
      return warning("cluster-key-outdated", label, {
        title,
        evidence: [outdatedKey],
        steps: [hasWholeFile ? copy : merge],
      });
    }
    const upgrade = [
      {
        text: "It reads no revocations. Run it with this release of Quorate, and the newest --cluster-key.",
        on: label,
      },
      {
        text: "Rotate the cluster key. If the member has files from `issue --member`, issue them again and restart it, both after the step trust and after the step drop.",
        onlyIf: "you cannot upgrade it",
      },
    ];
    return warning("revocation-missing", label, {
      title: `${label} lacks ${counted(missing.length, "revocation")}, so it still accepts revoked credentials`,
      evidence: missing.map((one) => `it lacks the revocation of ${one}`),
      steps: view?.health?.clusterKey === undefined ? upgrade : [hasWholeFile ? copy : merge],
    });
  });
}

/** Returns the members that may lack a revocation. */
export const withUnknownRevocations = (observation: Observation, own: readonly string[]): ObservedMember[] =>
  allRevocations(observation.members, own).length === 0
    ? []
    : observation.members.filter((one) => revocationsAt(one) === undefined);

/** Returns the users without the role root that have connected. Undefined unless all credentials have all rights. */
function unlimitedUsers({ members }: Observation): string[] | undefined {
  const keys = members.flatMap(({ view }) => view?.health?.clusterKey ?? []);
  if (keys.length === 0 || keys.some(({ isAuthEnabled }) => isAuthEnabled)) return undefined;
  const limited = keys.flatMap(({ uses }) => uses).filter(({ user, isRoot }) => user !== "" && !isRoot);
  return [...new Set(limited.map(({ user }) => user))].sort();
}

export function rightsFindings(c: RuleContext): Finding[] {
  const users = unlimitedUsers(c.observation) ?? [];
  if (users.length === 0) return [];
  // A user or a role may exist already, so a failed command does not stop the next one.
  const line = (all: readonly string[][]): string => all.map((words) => c.ctl(words)).join("; ");
  const limits = users.slice(0, usersShownMax).map((user) => ({
    text: `Give ${JSON.stringify(user)} a role. Replace the prefix by that of its keys.`,
    command: line(limitUserCommands(user)),
  }));
  const enable = {
    text: "Turn authentication on. Clients without a role then lose their access.",
    command: line(enableAuthCommands),
    onlyIf: "all clients have their roles",
  };
  return [
    warning("users-unlimited", "", {
      title: "all credentials have all rights, because authentication is off",
      evidence: [`these users have connected, and can do all that root can: ${users.join(", ")}`],
      steps: [...limits, enable],
    }),
  ];
}

/** A cluster that only administrators use needs no action, so it gets a note instead of a finding. */
export function rightsNotes(observation: Observation): string[] {
  if (unlimitedUsers(observation)?.length !== 0) return [];
  const commands = [...limitUserCommands("NAME"), ...enableAuthCommands].map(
    (words) => `quoratectl ${words.join(" ")}`,
  );
  return [
    "All credentials have all rights, because authentication is off.",
    `To limit a user, run \`${commands.join("; ")}\`.`,
  ];
}
