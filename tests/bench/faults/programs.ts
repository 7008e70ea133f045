/** Finds or builds the programs that the faults need. */
import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { buildRelease, hasRelease } from "../../releases/program.ts";
import { missingError } from "../../support/binaries.ts";
import { realBinary, repositoryRoot, type Scope } from "../../support/index.ts";

const isEtcd = (server: string): boolean => /^etcd-3\.[4-7]$/.test(server);

/** Returns the commit of a version in the manual's list of releases. */
function commitOf(version: string): string | undefined {
  const rows = readFileSync(join(repositoryRoot, "docs/reference/releases.md"), "utf8").split("\n");
  return rows.find((row) => row.startsWith(`| ${version} |`))?.split("`")[1];
}

async function programOf(scope: Scope, server: string): Promise<string> {
  if (server === "quorate" || isEtcd(server) || (server.includes("/") && existsSync(server))) return server;
  const commit = commitOf(server) ?? server;
  if (hasRelease(commit)) return await buildRelease(scope, commit);
  throw new Error(
    `cannot find ${server}; name etcd-3.4 to etcd-3.7, a path, or a release or commit that this clone has`,
  );
}

/** Returns the program for each name of a server. @throws Error that names all missing programs of etcd. */
export async function programsOf(scope: Scope, servers: readonly string[]): Promise<Map<string, string>> {
  const needed = [...servers.filter(isEtcd), "etcdctl-3.7", "steady-client-3.7"];
  const missing = needed.filter((name) => realBinary(name) === undefined);
  if (missing.length > 0) throw missingError(...missing);
  const programs = new Map<string, string>();
  for (const server of servers) programs.set(server, await programOf(scope, server));
  return programs;
}
