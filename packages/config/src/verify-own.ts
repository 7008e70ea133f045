/** Checks of the flags that etcd does not have. */
import { resolve } from "node:path";
import { crc32cUpdate, quoteSetting, utf8Encode } from "@quorate/base";
import { parseMemoryLimit } from "@quorate/platform";
import { ValueError } from "./go-values.ts";
import { logFilesOf } from "./rotation.ts";
import { parseInitialCluster } from "./urls.ts";
import type { FlagValues } from "./values.ts";

/** Kubernetes has the same limit for the label that names a zone. */
const zoneLengthMax = 63;

/** The name of a node can be too long for a zone, and can differ from others only at its end. */
export function zoneOfNode(node: string): string {
  if (node.length <= zoneLengthMax) return node;
  const end = `-${crc32cUpdate(0, utf8Encode(node)).toString(16)}`;
  return node.slice(0, zoneLengthMax - end.length) + end;
}

function zoneProblem(zone: string): string | undefined {
  if (zone === "") return "--zone is blank; name the failure domain of this member, or leave the flag out";
  if (zone.length > zoneLengthMax) {
    return `--zone has ${zone.length} characters; choose a name with at most ${zoneLengthMax}`;
  }
  const given = `--zone ${quoteSetting(zone)}`;
  if (/[\p{Cc}\p{Cf}\p{Zl}\p{Zp}]/u.test(zone)) return `${given} has a control character; remove it`;
  if (/[@,]/.test(zone)) return `${given} has "@" or ","; a member has one zone, so choose a name without them`;
  if (zone.startsWith("-")) return `${given} looks like a flag; write the name of the zone after --zone`;
  return undefined;
}

/** Returns why `--initial-cluster` does not tell where the members are now. */
function addressesProblem(v: FlagValues): string | undefined {
  const text = v.initialCluster;
  if (!v.isGiven("initial-cluster") || text === "") return "it is not set";
  try {
    const cluster = parseInitialCluster(text);
    const name = v.name;
    if (!cluster.has(name)) return `it does not name this member (--name ${quoteSetting(name)})`;
    const urls = [...cluster.values()].flat().map((url) => url.text);
    const twice = urls.find((url, at) => urls.indexOf(url) !== at);
    return twice === undefined ? undefined : `it has ${twice} twice`;
  } catch (error) {
    if (!(error instanceof ValueError)) throw error;
    return `it is invalid (${error.message})`;
  }
}

export function verifyOwn(v: FlagValues, report: (flag: string, message: string) => void): void {
  const zone = v.isGiven("zone") ? zoneProblem(v.zone) : undefined;
  if (zone !== undefined) report("--zone", zone);
  if (v.isGiven("node") && !/^\w[\w.-]*$/.test(v.node))
    report("--node", `--node ${quoteSetting(v.node)} is no host name; name the machine, or leave the flag out`);
  const audit = v.auditLog;
  if (audit.startsWith("-"))
    report("--audit-log", `--audit-log ${quoteSetting(audit)} looks like a flag; write a path, stdout or stderr`);
  if (logFilesOf(v).some((file) => resolve(file) === resolve(audit)))
    report("--audit-log", `--audit-log ${quoteSetting(audit)} is also in --log-outputs; choose a file of its own`);
  const memory = parseMemoryLimit(v.memoryLimit);
  if (typeof memory === "string") report("--memory-limit", memory);
  for (const name of ["ignore-open-ports", "jump-revision"] as const) {
    if (!v.isGiven(name) || !v.get(name) || v.forceNewCluster) continue;
    report(`--${name}`, `--${name} has no effect without --force-new-cluster; leave it out`);
  }
  if (v.restored && v.trustCopy) {
    const why = "--restored says that the data directory may lack writes, and --trust-copy says that it lacks none";
    report("--trust-copy", `${why}; if you are not sure, give only --restored`);
  }
  const addresses = v.addressesChanged ? addressesProblem(v) : undefined;
  if (addresses !== undefined) {
    const need = "--addresses-changed takes the new addresses from --initial-cluster";
    report("--addresses-changed", `${need}, but ${addresses}; list every member there as name=peerURL`);
  }
}
