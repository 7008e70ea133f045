/** The steps after an `undo` that has skipped or lost objects of Kubernetes. */
import { markedNamespaceOf, type Skipped, type UndoPlan, unknownFormatAdvice } from "@quorate/keys";

const force = "If you are sure that the object does no harm, add --force.";
const definition = `Install a CustomResourceDefinition that has the version of the object, and repeat this command. ${force}`;

const steps: Partial<Record<Skipped["why"], string>> = {
  mayBeMarked: `Name a time before the deletion, with --to-time or --to-revision, and add --deleted-only. ${force}`,
  isBeingDeleted: "Repeat this command when Kubernetes has finished that deletion.",
  ownerGone: `Bring that owner back first, and repeat this command. ${force}`,
  addressTaken: "Give the other Service another address and repeat this command, or create this one from its manifest.",
  unknownKey:
    "Make sure that the EncryptionConfiguration of each API server has that key, or `identity` for no encryption. Then repeat this command with --force.",
  unknownFormat: unknownFormatAdvice,
  unchecked: "If no version was dropped, and no Service has taken an old address, repeat this command with --force.",
  noDefinition: definition,
  unknownVersion: definition,
  deletedAgain:
    "Kubernetes deletes an object whose owner is missing. Bring such an owner back, restart kube-controller-manager, and repeat this command.",
};

export function skipAdvice(skipped: readonly Skipped[]): string[] {
  const lines = skipped.flatMap(({ wanted, why }) => {
    const name = why === "isMarked" && wanted ? markedNamespaceOf(wanted)?.name : undefined;
    if (name === undefined) return steps[why] ?? [];
    return `That state is too late for the namespace ${name}. \`quoratectl undo --namespace ${name}\` brings it back.`;
  });
  return [...new Set(lines)];
}

/** An encrypted object may have owners too. */
export const restartAdvice = ({ kubernetes }: UndoPlan): string[] =>
  kubernetes?.objects.some(({ object, now }) => now === undefined && object?.owners.length !== 0)
    ? [
        "Now restart kube-controller-manager on all nodes. It remembers the owners as deleted, and could delete their objects later.",
      ]
    : [];
