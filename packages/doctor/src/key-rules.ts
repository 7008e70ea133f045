/** Tells when the next step of a rotation of the cluster key is safe. */
import type { Case } from "./case.ts";
import { counted, type Finding, type Step, warning } from "./finding.ts";
import type { Patient } from "./look.ts";

/** The cluster key as one member has it. */
export interface KeyState {
  readonly label: string;
  /** Oldest first. Empty if the member does not tell. */
  readonly generations: readonly { readonly name: string; readonly signs: boolean; readonly clients: number }[];
}

function stateOf({ label, view }: Patient): KeyState {
  const generations = (view?.metrics?.samples("quorate_cluster_key_signs") ?? [])
    .toSorted((a, b) => Number(a.labels["generation"]) - Number(b.labels["generation"]))
    .map(({ labels, value }) => ({
      name: `generation ${labels["generation"]} (${labels["fingerprint"]})`,
      signs: value === 1,
      clients: view?.metrics?.value("quorate_cluster_key_clients", labels) ?? 0,
    }));
  return { label, generations };
}

const textOf = ({ generations }: KeyState): string =>
  generations.map(({ name, signs }) => `${signs ? "signs with" : "trusts"} ${name}`).join(", and ") ||
  "does not tell its key";

const copy: Step = { text: "Copy the newest file of the cluster key to every member. Then run doctor again." };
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

/** Returns undefined unless a rotation is under way. */
export function rotationAdvice(states: readonly KeyState[]): Pick<Finding, "title" | "steps"> | undefined {
  const known = states.filter(({ generations }) => generations.length > 0);
  if (new Set(known.map(textOf)).size > 1)
    return {
      title: "the members have different cluster keys, so no further step of a rotation is safe",
      steps: [copy],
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
  const old = known.reduce((sum, { generations }) => sum + (generations[0]?.clients ?? 0), 0);
  if (old === 0)
    return {
      title: "all members sign with the new cluster key, so it is safe to drop the old one",
      steps: rotate("drop"),
    };
  const onlyIf = "these clients have their new files, or should lose their access";
  return {
    title: `all members sign with the new cluster key, but the old one is in use on ${counted(old, "connection")} of clients`,
    steps: [issue, ...rotate("drop").map((step) => ({ ...step, onlyIf }))],
  };
}

export function keyFindings({ look: { members } }: Case): Finding[] {
  const refusing = members.filter(({ view }) => view?.metrics?.value("quorate_cluster_key_file_refused") === 1);
  const states = members.map(stateOf);
  const advice = rotationAdvice(states);
  return [
    ...refusing.map(({ label }) =>
      warning("cluster-key-refused", label, {
        title: `${label} cannot use the file of its cluster key, so its next start may fail`,
        evidence: ["it still uses the previous key, and its log says why"],
        steps: [{ text: "Copy the file of another member to it.", on: label }],
      }),
    ),
    ...(advice === undefined
      ? []
      : [
          warning("cluster-key-rotation", "", {
            ...advice,
            evidence: states.map((one) => `${one.label} ${textOf(one)}`),
          }),
        ]),
  ];
}
