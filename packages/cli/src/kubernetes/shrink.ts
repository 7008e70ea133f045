/** Removes the members whose pods an upgrade is about to stop. */
import { hexId } from "@quorate/base";
import { toCommandError } from "../ctl/context.ts";
import { globalOptions, prepare, runCtl } from "../ctl/main.ts";
import { CommandError, Exit, type Io } from "../io.ts";
import { Options, parseOptions } from "../pflag.ts";
import type { Release } from "./release.ts";
import { decideShrink, type Member, type ShrinkFacts } from "./verdicts.ts";

export type Size = Pick<ShrinkFacts, "domain" | "replicas">;

async function membersWithQuorum(io: Io, flags: readonly string[]): Promise<readonly Member[] | undefined> {
  const options = new Options(globalOptions);
  const c = await prepare(io, options, parseOptions(flags, options));
  try {
    const { hasQuorum, members } = await (await c.statusClient()).clusterStatus();
    return hasQuorum ? members : undefined;
  } catch (error) {
    io.err(`The cluster does not tell its members: ${toCommandError(error).message}\n`);
    return undefined;
  } finally {
    await c.close();
  }
}

/** @param access flags of quoratectl. Returns the exit status. */
export async function shrink({ io, api, name }: Release, size: Size, access: readonly string[]): Promise<number> {
  const replicasNow = (await api.get("statefulsets", name))?.spec?.replicas;
  const endpoints = Array.from({ length: size.replicas }, (_, ordinal) => `${name}-${ordinal}.${size.domain}:2379`);
  const flags = [...access, `--endpoints=${endpoints.join()}`];
  const members = replicasNow === undefined ? undefined : await membersWithQuorum(io, flags);
  const verdict = decideShrink({ ...size, name, replicasNow, members });
  switch (verdict.kind) {
    case "nothing":
      return Exit.success;
    case "no-quorum":
      throw new CommandError(
        Exit.error,
        `the pods that would stay have not shown a quorum, so the cluster cannot shrink from ${replicasNow} to ${size.replicas}`,
        `Nothing was changed. Repair the cluster first, and keep replicas=${replicasNow} until then.`,
      );
    case "apply": {
      const edits = (["remove", "promote"] as const).flatMap((edit) =>
        verdict[edit].map(({ id }) => `--${edit}=${hexId(id)}`),
      );
      return await runCtl(
        [...flags, "member", "apply", ...edits, "--allow-lower-tolerance", "--yes", "--wait-timeout=1m"],
        io,
      );
    }
  }
}
