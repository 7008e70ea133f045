/** Tells when the next step of a rotation of the cluster key is safe. */
import type { KeyGeneration, KeyUse } from "@quorate/api";
import { durationText } from "@quorate/base";
import type { RuleContext } from "./rule-context.ts";
import { counted, type Finding, groupsOf, type Step, warning } from "./finding.ts";
import type { ObservedMember } from "./observation.ts";

/** The cluster key as one member has it. */
export interface ClusterKeyState {
  readonly label: string;
  /** Oldest first. Empty if the member does not tell. */
  readonly generations: readonly {
    readonly name: string;
    readonly signs: boolean;
    readonly clients: number;
    readonly uses: readonly Pick<KeyUse, "user" | "address" | "connections" | "agoMs">[];
  }[];
  /** The time that the uses cover. 0 if the member does not tell them. */
  readonly watchedMs: number;
  /** After the next drop, a `ca.pem` with only this generation refuses the member. Undefined if there is none. */
  readonly endingCa: number | undefined;
}

/** The old generation must be unused for this time. */
const quietMs = 10 * 60_000;
const usesShownMax = 20;

/** A client URL may serve no metrics. A member that refuses its status tells its key only there. */
function generationsOf({ view }: ObservedMember): readonly KeyGeneration[] {
  const told = view?.health?.clusterKey?.generations ?? [];
  if (told.length > 0) return told;
  return (view?.metrics?.samples("quorate_cluster_key_signs") ?? []).map(({ labels, value }) => ({
    number: Number(labels["generation"]),
    fingerprint: labels["fingerprint"] ?? "",
    signs: value === 1,
    clients: view?.metrics?.value("quorate_cluster_key_clients", labels) ?? 0,
  }));
}

function stateOf(member: ObservedMember): ClusterKeyState {
  const { uses = [], watchedMs = 0 } = member.view?.health?.clusterKey ?? {};
  const { crossCertificates = 0, crossCertificatesMax = 0 } = member.view?.health?.clusterKey ?? {};
  const told = generationsOf(member).toSorted((a, b) => a.number - b.number);
  const generations = told.map(({ number, fingerprint, signs, clients }) => ({
    name: `generation ${number} (${fingerprint})`,
    signs,
    clients,
    uses: uses.filter((use) => use.fingerprint === fingerprint),
  }));
  const endingCa = crossCertificates < crossCertificatesMax ? undefined : (told[0]?.number ?? 0) - crossCertificates;
  return { label: member.label, generations, watchedMs, endingCa };
}

const textOf = ({ generations }: ClusterKeyState): string =>
  generations.map(({ name, signs }) => `${signs ? "signs with" : "trusts"} ${name}`).join(", and ") ||
  "does not tell its key";

const copy: Step = { text: "Copy the newest file of the cluster key to every member. Then run doctor again." };
/** For members whose keys differ. */
export const keyRepair: readonly Step[] = [
  copy,
  {
    text: "Restart that member. It has missed a whole rotation.",
    onlyIf: "a member logs that the file shares no generation with its key",
  },
];
const issue: Step = {
  text: "Issue the credentials of all clients again with `quorateutl cluster-key issue`, and let the clients connect again.",
};
const rotate = (step: string): Step[] => [
  {
    text: "Take the next step, with the path of your file.",
    command: `quorateutl cluster-key rotate FILE --step ${step}`,
  },
  copy,
];

type Advice = Pick<Finding, "title" | "steps">;
type Use = ClusterKeyState["generations"][number]["uses"][number] & { readonly label: string };

const secondsText = (ms: number): string => durationText(1000 * Math.ceil(ms / 1000));
const whoOf = ({ user }: Use): string => (user === "" ? "a client without a user" : `the user ${JSON.stringify(user)}`);

/** Returns the last use of the old generation by each user, the latest first. */
function oldUses(states: readonly ClusterKeyState[]): Use[] {
  const all = states.flatMap(({ label, generations: [older, newer] }) =>
    (newer === undefined ? [] : (older?.uses ?? [])).map((use) => ({ ...use, label })),
  );
  const byAge = (a: Use, b: Use): number => a.agoMs - b.agoMs;
  return groupsOf(all.sort(byAge), ({ user }) => user)
    .map(([last]) => last)
    .sort(byAge);
}

function useEvidence(states: readonly ClusterKeyState[]): string[] {
  const lines = oldUses(states).map((use) => {
    const when =
      use.connections > 0
        ? "uses the old generation now"
        : `last used the old generation ${secondsText(use.agoMs)} ago`;
    return `${whoOf(use)} ${when}, from ${use.address} at ${use.label}`;
  });
  const more = lines.splice(usesShownMax).length;
  return more === 0 ? lines : [...lines, `and ${counted(more, "more user")}`];
}

/** Returns why a client may still depend on the old generation. */
function dropDoubt(states: readonly ClusterKeyState[]): string | undefined {
  const open = states.reduce((sum, { generations }) => sum + (generations[0]?.clients ?? 0), 0);
  if (open > 0) return `the old one is in use on ${counted(open, "connection")} of clients`;
  const moved = new Set(states.flatMap(({ generations }) => generations[1]?.uses ?? []).map(({ user }) => user));
  const uses = oldUses(states);
  // A nightly job is quiet for a long time, so its user must have shown new credentials.
  const last = uses.find(({ user }) => !moved.has(user)) ?? uses.find(({ agoMs }) => agoMs < quietMs);
  if (last !== undefined) return `${whoOf(last)} used the old one ${secondsText(last.agoMs)} ago`;
  const blind = states.find(({ watchedMs }) => watchedMs < quietMs);
  if (blind?.watchedMs === 0) return `${blind.label} does not tell who has used the old one`;
  return blind && `${blind.label} knows only the clients since its start ${secondsText(blind.watchedMs)} ago`;
}

function dropAdvice(states: readonly ClusterKeyState[]): Advice {
  const signed = "all members sign with the new cluster key";
  const doubt = dropDoubt(states);
  const quiet = `${quietMs / 60_000} minutes`;
  const drop = (onlyIf: string): Step[] => rotate("drop").map((step) => ({ ...step, onlyIf }));
  if (doubt !== undefined) {
    const wait = { text: `Run doctor again as root, when the old generation has been unused for ${quiet}.` };
    const steps = [issue, wait, ...drop("all clients have their new files, or should lose their access")];
    return { title: `${signed}, but ${doubt}`, steps };
  }
  // No member can see which CAs a client trusts.
  const [ending] = states
    .filter(({ endingCa }) => endingCa !== undefined)
    .sort((a, b) => Number(b.endingCa) - Number(a.endingCa));
  if (ending === undefined)
    return {
      title: `${signed}, and no client has used the old one for ${quiet}, so it is safe to drop it`,
      steps: rotate("drop"),
    };
  const oldCa = `a ca.pem without generation ${Number(ending.endingCa) + 1} or later`;
  const restart = {
    text: `Restart each program that has read ${oldCa}. etcd's Go library reads this file only at the start.`,
  };
  return {
    title: `${signed}, but after the next step, clients that have ${oldCa} will refuse ${ending.label}`,
    steps: [restart, ...drop("these programs have restarted")],
  };
}

/** Returns undefined unless a rotation is under way. */
export function rotationAdvice(states: readonly ClusterKeyState[]): Advice | undefined {
  const known = states.filter(({ generations }) => generations.length > 0);
  if (new Set(known.map(textOf)).size > 1)
    return {
      title: "the members have different cluster keys, so no further step of a rotation is safe",
      steps: keyRepair,
    };
  const newer = known[0]?.generations[1];
  if (newer === undefined) return undefined;
  if (known.length < states.length) {
    const text =
      "Start the members that do not tell their key with the newest file, or remove them. Then run doctor again.";
    return { title: "the rotation of the cluster key must wait for a member", steps: [{ text }] };
  }
  if (!newer.signs)
    return {
      title: "all members trust the new cluster key, so it is safe to sign with it",
      steps: [issue, ...rotate("sign")],
    };
  return dropAdvice(known);
}

export function keyFindings({ observation: { members } }: RuleContext): Finding[] {
  const refusing = members.filter(
    ({ view }) =>
      view?.health?.clusterKey?.isFileRefused === true ||
      view?.metrics?.value("quorate_cluster_key_file_refused") === 1,
  );
  const states = members.map(stateOf);
  const advice = rotationAdvice(states);
  return [
    ...refusing.map(({ label }) =>
      warning("cluster-key-refused", label, {
        title: `${label} cannot use the file of its cluster key, so its next start may fail or undo a revocation`,
        evidence: ["it still uses the previous key, and its log says why"],
        steps: keyRepair,
      }),
    ),
    ...(advice === undefined
      ? []
      : [
          warning("cluster-key-rotation", "", {
            ...advice,
            evidence: [...states.map((one) => `${one.label} ${textOf(one)}`), ...useEvidence(states)],
          }),
        ]),
  ];
}
