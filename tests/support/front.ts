import { ownBinary, realBinary } from "./binaries.ts";
import { freePort } from "./ports.ts";
import { type Program, testMemoryLimit } from "./program.ts";
import type { Scope } from "./scope.ts";

export interface Front {
  /** `host:port` for clients. */
  readonly address: string;
  readonly process: Program;
}

interface FrontOptions {
  readonly program: "grpc-proxy" | "gateway";
  /** URLs of members, or `host:port`. */
  readonly endpoints: readonly string[];
  readonly flags?: readonly string[];
  /** A real etcd such as `etcd-3.7`. Default: `quorate`. */
  readonly of?: string;
  readonly env?: Readonly<Record<string, string>>;
}

/** Starts a proxy or a gateway in front of a cluster. */
export async function startFront(
  scope: Scope,
  { program, endpoints, flags = [], of, env = {} }: FrontOptions,
): Promise<Front> {
  const address = `127.0.0.1:${await freePort()}`;
  const command = of === undefined ? ownBinary("quorate") : (realBinary(of) ?? of);
  const own = program === "grpc-proxy" ? ["--advertise-client-url", address] : [];
  // A proxy reads no variable for this. A later flag overrides it.
  if (program === "grpc-proxy" && of === undefined && testMemoryLimit !== undefined)
    own.push("--memory-limit", testMemoryLimit);
  const args = [program, "start", "--listen-addr", address, "--endpoints", endpoints.join(), ...own, ...flags];
  const process = scope.spawn({ name: `${of ?? "quorate"} ${program}`, command, args, env });
  await process.waitForOutput(/started gRPC proxy|ready to proxy client requests/);
  return { address, process };
}
