/** `Maintenance.Downgrade`: prepares a cluster for members of the previous minor version. */
import { DowngradeAction as Action, type Explained, KvError, MaintenanceMethods, membershippb } from "@quorate/api";
import type { Member, Proposer } from "@quorate/member";
import { clusterVersionText, isDowngradeTarget, parseVersion, RequestKind, type SemanticVersion } from "@quorate/state";
import type { CallContext, ServiceRoutes } from "../../calls/context.ts";
import { adviceHere } from "../../calls/refusals/members.ts";

type Step = "validate" | "enable";

/** Parses `3.5` or `3.5.1`. @throws KvError */
function parseTarget(text: string): SemanticVersion {
  const version = parseVersion(/^\d+\.\d+$/.test(text) ? `${text}.0` : text);
  if (version === undefined) throw new KvError("wrongDowngradeVersionFormat");
  return version;
}

/** Names the only version to which the cluster can go. */
function explainTarget(member: Member, cluster: SemanticVersion, action: Step): Explained {
  const clusterVersion = `${cluster.major}.${cluster.minor}`;
  const previous = { ...cluster, minor: cluster.minor - 1 };
  if (!isDowngradeTarget(previous)) {
    const explanation = `This cluster is at ${clusterVersion}, and the oldest version to which a cluster can go back is 3.5.`;
    return { explanation, details: { clusterVersion } };
  }
  const targetVersion = `${previous.major}.${previous.minor}`;
  return {
    explanation:
      `A cluster goes back by one minor version at a time. This one is at ${clusterVersion}, so the only possible ` +
      `target is ${targetVersion}. Run ${adviceHere(member, "downgrade", action, targetVersion)}.`,
    details: { clusterVersion, targetVersion },
  };
}

/**
 * Checks that the cluster can go to this version.
 *
 * @throws KvError
 */
async function validate(member: Member, text: string, action: Step): Promise<SemanticVersion> {
  const target = parseTarget(text);
  await member.whenLinearizable();
  const { membership, downgrade } = member.stateMachine;
  const cluster = parseVersion(membership.clusterVersion);
  if (cluster === undefined) throw new KvError("clusterVersionUnavailable");
  if (!isDowngradeTarget(target) || target.major !== cluster.major || target.minor !== cluster.minor - 1) {
    throw new KvError("invalidDowngradeTargetVersion", explainTarget(member, cluster, action));
  }
  if (downgrade.isEnabled) {
    const { targetVersion } = downgrade;
    throw new KvError("downgradeInProcess", {
      explanation:
        `The cluster is already going to ${targetVersion}. Restart its members with that version, or run ` +
        `${adviceHere(member, "downgrade", "cancel")}.`,
      details: { targetVersion },
    });
  }
  return target;
}

async function set(member: Member, who: Proposer, target: SemanticVersion | undefined): Promise<void> {
  const ver = target === undefined ? "" : clusterVersionText(target);
  const body = membershippb.encodeDowngradeInfoSetRequest({ enabled: target !== undefined, ver });
  await member.whenProposed(RequestKind.downgradeInfoSet, body, who);
}

export function registerDowngrade(routes: ServiceRoutes, { member, headers }: CallContext): void {
  routes.async(MaintenanceMethods.downgrade, async ({ action, version }, { call, who: user }) => {
    const who = { ...user, caller: call };
    if (action === Action.VALIDATE) {
      await validate(member, version, "validate");
      // The other actions get this check with their proposals.
      await member.features.require("downgrade", call.deadlineMs);
    } else if (action === Action.ENABLE) await set(member, who, await validate(member, version, "enable"));
    else if (action === Action.CANCEL) {
      await member.whenLinearizable();
      // As in etcd, it is no error if there is nothing to cancel.
      if (member.stateMachine.downgrade.isEnabled) await set(member, who, undefined);
    } else throw new KvError("unknownMethod");
    const cluster = member.stateMachine.membership.clusterVersion.replace(/\.\d+$/, "");
    return { header: headers.now(), version: cluster };
  });
}
