/** The three steps that replace a cluster key. Members with the files of neighbouring steps accept each other. */
import { createGeneration } from "./certificates.ts";
import { type ClusterKey, newest } from "./key-file.ts";

export const rotationSteps = ["trust", "sign", "drop"] as const;
export type RotationStep = (typeof rotationSteps)[number];

export function nextStep(key: ClusterKey): RotationStep {
  if (key.length === 1) return "trust";
  return newest(key) === key[0] ? "drop" : "sign";
}

/** Takes the next step. */
export async function rotated(key: ClusterKey): Promise<ClusterKey> {
  const [signing, other] = key;
  if (other === undefined) return [signing, await createGeneration(signing.number + 1)];
  return nextStep(key) === "sign" ? [other, signing] : [signing];
}
