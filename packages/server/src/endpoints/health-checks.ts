import { AlarmType } from "@quorate/api";
import { errorText, noMember } from "@quorate/base";
import type { Member } from "@quorate/member";
import type { HttpCall } from "../http/http-call.ts";
import { allowMethods, sendError, sendText } from "../http/responses.ts";
import type { HealthCounters } from "../metrics/health-counters.ts";
import { healthAlarmName } from "../status/alarm-text.ts";

/** Reads a key that does not exist. This uses only the index. */
function localRead(member: Member): void {
  const outcome = member.stateMachine.store.range({ key: Uint8Array.of(0), limit: 1, keysOnly: true });
  if (outcome.kind !== "ok") throw new Error("the database cannot be read at the current revision");
}

async function linearizableRead(member: Member): Promise<void> {
  await member.whenLinearizable();
  localRead(member);
}

/**
 * `GET /health`, in the format of etcd 3.5 and later.
 *
 * @param notReady why the member has not begun to serve clients.
 * @param writeStall why the cluster commits nothing. A read does not show that, because heartbeats need no disk.
 */
export async function handleHealth(
  member: Member,
  counters: HealthCounters,
  call: HttpCall,
  query: URLSearchParams,
  notReady?: string,
  writeStall = "",
): Promise<void> {
  if (!allowMethods(call, "GET")) return;
  const withLeader = member.isPendingVoter ? "PENDING VOTER" : "NOT READY";
  const waiting = member.lead === noMember ? "RAFT NO LEADER" : withLeader;
  const reason = notReady === undefined ? await unhealthyReason(member, query, writeStall) : `${waiting}: ${notReady}`;
  counters[reason === "" ? "success" : "failure"] += 1;
  sendHealth(call, reason);
}

/** @param reason empty if the machine is healthy. */
export function sendHealth(call: HttpCall, reason: string): void {
  if (reason === "") sendText(call, 200, '{"health":"true","reason":""}');
  else sendError(call, 503, JSON.stringify({ health: "false", reason }));
}

async function unhealthyReason(member: Member, query: URLSearchParams, writeStall: string): Promise<string> {
  const excluded = new Set(query.getAll("exclude"));
  for (const { alarm } of member.stateMachine.alarms.list()) {
    const name = healthAlarmName(alarm);
    if (!excluded.has(name)) return `ALARM ${name}`;
  }
  if (member.isPendingVoter && !member.mayServeClients) return "PENDING VOTER";
  const serializable = query.get("serializable") === "true";
  if (!serializable && member.lead === noMember && !member.election.isRunning) return "RAFT NO LEADER";
  if (!serializable && writeStall !== "") return `WRITES STALLED: ${writeStall}`;
  try {
    if (serializable) localRead(member);
    else await linearizableRead(member);
  } catch (error) {
    return `RANGE ERROR:${errorText(error)}`;
  }
  return "";
}

type Check = (member: Member) => Promise<void> | void;

const checks: Readonly<Record<string, Check>> = {
  data_corruption: (member) => {
    if (member.stateMachine.alarms.list(AlarmType.CORRUPT).length > 0) throw new Error("alarm activated: CORRUPT");
  },
  serializable_read: localRead,
  linearizable_read: linearizableRead,
  non_learner: (member) => {
    if (!member.mayServeClients) throw new Error("not supported for learner");
  },
};

const checksOf: Readonly<Record<"livez" | "readyz", readonly string[]>> = {
  livez: ["serializable_read"],
  readyz: ["data_corruption", "serializable_read", "linearizable_read", "non_learner"],
};

/** The check that fails with the reason why the member serves no clients. */
const readOf = { livez: "serializable_read", readyz: "linearizable_read" } as const;

/** A request for `/livez` or `/readyz`: all checks, or one check by its name. There is no check with an empty name. */
interface HttpProbe {
  readonly type: "livez" | "readyz";
  readonly check: string | undefined;
}

/** Returns undefined if `path` is no probe. */
export function probeAt(path: string): HttpProbe | undefined {
  const [, type, check] = /^\/(livez|readyz)(?:\/(.*))?$/s.exec(path) ?? [];
  return type === "livez" || type === "readyz" ? { type, check } : undefined;
}

/** @param run throws if the check fails. `isRead` marks the one that tells whether the machine serves clients. */
export async function answerProbe(
  { type, check }: HttpProbe,
  call: HttpCall,
  query: URLSearchParams,
  run: (name: string, isRead: boolean) => Promise<void> | void,
): Promise<void> {
  if (check !== undefined && !checksOf[type].includes(check)) {
    sendError(call, 404, "404 page not found");
    return;
  }
  if (!allowMethods(call, "GET")) return;
  const excluded = new Set(check === undefined ? query.getAll("exclude") : []);
  const names = check === undefined ? checksOf[type].filter((name) => !excluded.has(name)) : [check];
  const lines: string[] = [];
  let ok = true;
  for (const name of names) {
    try {
      await run(name, name === readOf[type]);
      lines.push(`[+]${name} ok\n`);
    } catch (error) {
      ok = false;
      lines.push(`[-]${name} failed: ${errorText(error)}\n`);
    }
  }
  const headers = { "Content-Type": "text/plain; charset=utf-8", "X-Content-Type-Options": "nosniff" };
  if (ok) call.answer(200, `${query.has("verbose") ? lines.join("") : ""}ok\n`, headers);
  else call.answer(503, `${lines.join("")}\n`, headers);
}

/**
 * Answers a probe for a member.
 *
 * @param notReadyNow asked after the read, which can wait for a leader and succeed before the member serves clients.
 */
export function handleProbe(
  member: Member,
  counters: HealthCounters,
  probe: HttpProbe,
  call: HttpCall,
  query: URLSearchParams,
  notReady?: string,
  notReadyNow?: () => Promise<string | undefined>,
): Promise<void> {
  return answerProbe(probe, call, query, async (name, isRead) => {
    let hasPassed = false;
    try {
      if (notReady !== undefined && isRead) throw new Error(notReady);
      await checks[name]?.(member);
      const reason = isRead ? await notReadyNow?.() : undefined;
      if (reason !== undefined) throw new Error(reason);
      hasPassed = true;
    } finally {
      counters.count(probe.type, name, hasPassed);
    }
  });
}
