/** Reads the options of `testCluster`. */
import { errorText } from "@quorate/base";
import { InputError, json, text } from "@quorate/client";
import { checkName, checkNames, demand } from "@quorate/client/input";
import { types } from "node:util";
import type { ClusterPlan } from "./cluster-plan.ts";

export interface TestClusterOptions {
  /** From 1 to 9. Default: 1. */
  readonly members?: number | undefined;
  /** The first keys, which `reset()` also restores. Strings and bytes are stored as they are, other values as JSON. */
  readonly seed?: Readonly<Record<string, unknown>> | ReadonlyMap<string, unknown> | undefined;
  /** Serves clients with a self-signed certificate. See `TestCluster.tls`. */
  readonly tls?: boolean | undefined;
  /** Turns on authentication, with the user `root`. See `TestCluster.user`. */
  readonly auth?: boolean | { readonly password: string } | undefined;
}

const membersMax = 9;

function toSeed([key, value]: readonly [string, unknown]): readonly [string, Uint8Array] {
  checkName("a key of the seed", key);
  if (types.isUint8Array(value)) return [key, Uint8Array.from(value)];
  try {
    return [key, Uint8Array.from((typeof value === "string" ? text() : json()).encode(value as string) as Uint8Array)];
  } catch (cause) {
    throw new InputError(`cannot write the seed ${JSON.stringify(key)}: ${errorText(cause)}`, { cause });
  }
}

/** @throws InputError */
export function clusterPlanOf(options: TestClusterOptions): ClusterPlan {
  checkNames("testCluster", options, ["members", "seed", "tls", "auth"]);
  const { members = 1, seed = {}, tls = false, auth = false } = options;
  demand(
    Number.isInteger(members) && members >= 1 && members <= membersMax,
    "members",
    `from 1 to ${membersMax}`,
    members,
  );
  demand(typeof tls === "boolean", "tls", "true or false", tls);
  demand(
    typeof seed === "object" && seed !== null && !Array.isArray(seed),
    "seed",
    "an object of keys and values",
    seed,
  );
  if (typeof auth !== "boolean") {
    checkNames("auth", auth, ["password"]);
    checkName("auth.password", auth.password);
  }
  const password = typeof auth === "boolean" ? "root" : auth.password;
  return {
    members,
    seed: (types.isMap(seed) ? [...(seed as ReadonlyMap<string, unknown>)] : Object.entries(seed)).map(toSeed),
    hasTls: tls,
    root: auth === false ? undefined : { name: "root", password },
  };
}
