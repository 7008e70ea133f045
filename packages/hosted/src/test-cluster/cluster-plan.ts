/** What the thread of a test cluster starts. The published types need this file, so it imports nothing of the server. */
import type { User } from "@quorate/client";

export type Seed = readonly (readonly [key: string, value: Uint8Array])[];

export interface ClusterPlan {
  readonly members: number;
  readonly seed: Seed;
  readonly hasTls: boolean;
  readonly root: User | undefined;
}
