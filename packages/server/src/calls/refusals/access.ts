/** Shows the calls that are refused for their user: to the client, the log, the audit log, `top` and doctor. */
import {
  type Explained,
  KVMethods,
  type KvError,
  MaintenanceMethods,
  ClusterMethods,
  MembershipMethods,
} from "@quorate/api";
import {
  bytesOfText,
  type Call,
  emptyBytes,
  equalBytes,
  goQuoteBytes,
  type Logger,
  RateLimit,
  LogThrottle,
  type UnaryCall,
  utf8Decode,
  utf8Encode,
} from "@quorate/base";
import { clientFields, clientOf } from "@quorate/calls";
import type { Member } from "@quorate/member";
import type { AuthStore, MissingPermission } from "@quorate/state";
import type { AuditLog } from "../../audit/audit-log.ts";
import { DeniedError } from "../../auth/users.ts";
import { shownUser } from "../../status/key-status.ts";
import type { RefusedClients } from "../../status/refused-clients.ts";
import { firstKeyOf } from "../../traffic/request-content.ts";
import type { Traffic } from "../../traffic/traffic.ts";
import { authorOf } from "../author.ts";

const shownBytesMax = 200;
const clientsMax = 1000;
const healthKey = utf8Encode("health");
/** Tools try these calls and a read of `healthKey` without rights, and take a refusal as an answer. */
const probes: readonly string[] = [
  MaintenanceMethods.status,
  MaintenanceMethods.hashKV,
  MaintenanceMethods.alarm,
  MembershipMethods.status,
  ClusterMethods.memberList,
];

/** Backticks mark commands. */
const quoted = (bytes: Uint8Array): string =>
  goQuoteBytes(bytes.subarray(0, shownBytesMax)).replaceAll("`", "\\x60") + (bytes.length > shownBytesMax ? "…" : "");

function keysText({ key, rangeEnd }: MissingPermission): string {
  if (rangeEnd.length === 0) return `the key ${quoted(key)}`;
  if (equalBytes(rangeEnd, Uint8Array.of(0)))
    return equalBytes(key, rangeEnd) ? "all keys" : `the keys from ${quoted(key)} on`;
  const next = key.map((byte, at) => (at === key.length - 1 ? byte + 1 : byte));
  return equalBytes(next, rangeEnd)
    ? `the prefix ${quoted(key)}`
    : `the keys from ${quoted(key)} up to ${quoted(rangeEnd)}`;
}

/** @param namesLeaseKey false for the client, which may not know the keys of a lease. */
function lackText(missing: MissingPermission, namesLeaseKey: boolean): string {
  if (missing.access === "root") return "the role root";
  const keys = !missing.isOfLease
    ? keysText(missing)
    : namesLeaseKey
      ? `${keysText(missing)} of a lease`
      : "a key of the lease";
  return `the permission to ${missing.access} ${keys}`;
}

function explanationOf(auth: AuthStore, missing: MissingPermission): Explained {
  const user = quoted(bytesOfText(missing.username));
  const explanation =
    auth.users.get(missing.username) === undefined
      ? `The user ${user} does not exist, so it lacks ${lackText(missing, false)}. Add it, and give it a role.`
      : `The user ${user} lacks ${lackText(missing, false)}. Grant that, or use another user.`;
  return { explanation, details: { permission: missing.access } };
}

function isGranted(auth: AuthStore, { username, access, key, rangeEnd }: MissingPermission): boolean {
  const who = { username, authRevision: auth.revision };
  return (access === "root" ? auth.checkAdmin(who) : auth.checkKeys(who, access, key, rangeEnd)) === undefined;
}

export interface AccessObservers {
  readonly clients: RefusedClients;
  readonly traffic: Traffic;
  readonly audit: AuditLog | undefined;
}

/** Each client has its own, so that a flood hides nobody else. */
interface Rates {
  readonly log: RateLimit;
  readonly audit: RateLimit;
  /** Refusals since the last line of the audit log. */
  omitted: number;
}

export class AccessRefusals {
  readonly clients: RefusedClients;
  readonly #member: Member;
  readonly #logger: Logger;
  readonly #observers: AccessObservers;
  readonly #logThrottle: LogThrottle;
  readonly #rates: Map<string, Rates> = new Map();

  constructor(member: Member, logger: Logger, observers: AccessObservers) {
    this.clients = observers.clients;
    this.#member = member;
    this.#logger = logger;
    this.#observers = observers;
    this.#logThrottle = new LogThrottle(() => member.clock.nowMs());
  }

  /** Ignores other refusals. An expired token is routine. @returns what the client may know. */
  note(call: Call & Partial<Pick<UnaryCall, "message">>, error: KvError): Explained | undefined {
    const { code } = error;
    const { auth } = this.#member.stateMachine;
    const lacksLogin = code === "userEmpty" && call.user === undefined;
    if (!auth.isEnabled || !(code === "permissionDenied" || code === "authFailed" || lacksLogin)) return undefined;
    // The applier refuses a write with only a code, right after its check.
    const applied =
      code === "permissionDenied" && auth.lastMissing?.username === call.user ? auth.lastMissing : undefined;
    const missing = error instanceof DeniedError ? error.missing : applied;
    const key = missing?.key ?? firstKeyOf(call.path, call.message ?? emptyBytes) ?? emptyBytes;
    const username = missing?.username ?? call.user ?? "";
    this.#observers.traffic.onRefused(call.peer, username, key);
    const isProbe = probes.includes(call.path) || (call.path === KVMethods.range && equalBytes(key, healthKey));
    if (!isProbe) this.#record(call, error, shownUser(auth, username), key, missing);
    return missing && explanationOf(auth, missing);
  }

  #record(call: Call, error: KvError, username: string, key: Uint8Array, missing: MissingPermission | undefined): void {
    const { audit } = this.#observers;
    const { auth } = this.#member.stateMachine;
    const { peer, path: method } = call;
    const client = clientOf(peer, username);
    const kind = error.code === "permissionDenied" ? "permission" : "login";
    const cause = missing === undefined ? error.message : `it lacks ${lackText(missing, true)}`;
    const isResolved = (): boolean => !auth.isEnabled || (missing !== undefined && isGranted(auth, missing));
    this.clients.add({
      client,
      user: utf8Decode(bytesOfText(username)),
      address: peer.address,
      kind,
      cause,
      isResolved,
    });
    const rates = this.#ratesOf(client);
    // The service logs a wrong password itself.
    if (error.code !== "authFailed" && rates.log.passes() && this.#logThrottle.passes(`${client} ${cause}`)) {
      const text = utf8Decode(key.subarray(0, shownBytesMax));
      const fields = { ...(key.length > 0 && { key: text }), ...(missing && { permission: missing.access }) };
      this.#logger.log("warn", "refused a request", { ...clientFields(peer, username), method, ...fields, cause });
    }
    if (audit === undefined) return;
    if (!rates.audit.passes()) {
      rates.omitted += 1;
      return;
    }
    const refusal = { method, reason: error.reason, permission: missing?.access, omitted: rates.omitted || undefined };
    audit.onRefused(authorOf(peer, { username, authRevision: 0 }), refusal, {
      key,
      rangeEnd: missing?.rangeEnd ?? emptyBytes,
    });
    rates.omitted = 0;
  }

  #ratesOf(client: string): Rates {
    const { clock } = this.#member;
    let rates = this.#rates.get(client);
    if (rates !== undefined) return rates;
    if (this.#rates.size >= clientsMax) this.#rates.clear();
    rates = { log: new RateLimit(clock, 10, 0.1), audit: new RateLimit(clock, 100, 10), omitted: 0 };
    this.#rates.set(client, rates);
    return rates;
  }
}
