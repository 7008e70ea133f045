import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { freePorts } from "./ports.ts";

/** Prepares a directory for `quorate dev`, so that it uses free ports and not the usual ones. Returns the endpoints. */
export async function planDevCluster(dataDir: string): Promise<string[]> {
  const ports = await freePorts(6);
  const members = [0, 1, 2].map((at) => ({ name: `m${at + 1}`, clientPort: ports[at], peerPort: ports[at + 3] }));
  mkdirSync(dataDir, { recursive: true, mode: 0o700 });
  writeFileSync(join(dataDir, "cluster.json"), JSON.stringify({ token: "quorate-dev-test", members }));
  return members.map(({ clientPort }) => `127.0.0.1:${clientPort}`);
}
