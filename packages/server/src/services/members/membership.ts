import { encodeOperation, isRunning, MembershipMethods } from "@quorate/api";
import { emptyBytes, equalBytes, sleepOn, type StreamCall } from "@quorate/base";
import type { KeyRing } from "@quorate/platform/cluster-key";
import { clientName } from "../../calls/admit.ts";
import { authorOf } from "../../calls/author.ts";
import type { CallContext, ServiceRoutes } from "../../calls/context.ts";
import { clientStatus } from "../../status/client-status.ts";
import { keyStatus } from "../../status/key-status.ts";
import type { StatusMonitor } from "../../status/monitor.ts";
import type { ClientCertificates } from "../../tls/client-certificates.ts";

/** A watch asks the leader this often. */
const watchMs = 100;

async function sendChanges(
  { member, clock }: CallContext,
  stream: StreamCall,
  firstId: string,
  signal: AbortSignal,
): Promise<void> {
  let id = firstId;
  let sent = emptyBytes;
  let isWritable = true;
  stream.onDrain(() => {
    isWritable = true;
  });
  while (!signal.aborted) {
    const operation = await member.operations.get(id, signal);
    const message = encodeOperation(operation);
    const hasEnded = !isRunning(operation);
    id = operation.id;
    if (signal.aborted) return;
    if (hasEnded || (isWritable && !equalBytes(message, sent))) {
      isWritable = stream.write(message);
      sent = message;
    }
    if (hasEnded) return;
    await sleepOn(clock, watchMs);
  }
}

export interface StatusSources {
  readonly status: StatusMonitor;
  readonly certificates: ClientCertificates;
  readonly ring?: KeyRing | undefined;
}

/** `quoratepb.Membership`. Every member serves the status: also a learner, and one without a leader. */
export function registerMembership(
  routes: ServiceRoutes,
  context: CallContext,
  { status: monitor, ring, certificates }: StatusSources,
): void {
  const { member, streams, audit } = context;
  const { operations } = member;
  routes.async(MembershipMethods.status, async ({ checkConnections }, { call, who }) => {
    if (!checkConnections) return await monitor.read();
    const status = await monitor.readWithConnections(call.deadlineMs);
    const clients = clientStatus(context.refusals.access.clients, certificates, member.stateMachine.auth, who);
    return { ...status, ...clients, clusterKey: ring && keyStatus(ring, member, who) };
  });
  routes.async(MembershipMethods.plan, ({ edits }, { signal }) => operations.plan(edits, signal));
  routes.async(MembershipMethods.apply, (request, { signal, call, who }) => {
    // The cluster may store an operation after its call has failed, so the audit log records the request.
    const edits = request.edits.map(({ action, member: name, peerUrls }) => ({
      action,
      member: name,
      "peer-urls": peerUrls,
    }));
    audit?.record("operation-requested", authorOf(call.peer, who), { "operation-id": request.id, edits });
    return operations.apply({ ...request, requestedBy: clientName(call, who, request.requestedBy) }, signal);
  });
  routes.async(MembershipMethods.cancel, ({ id }, { signal, call, who }) => {
    audit?.record("operation-cancel-requested", authorOf(call.peer, who), {
      "operation-id": id || operations.running?.id,
    });
    return operations.cancel(id, signal);
  });
  routes.async(MembershipMethods.history, async () => ({ operations: await operations.history() }));
  routes.async(MembershipMethods.checkPeer, async ({ peerUrls, token }) => {
    await member.checkPeer(peerUrls, token);
    return {};
  });
  routes.async(MembershipMethods.getSettings, async () => ({ settings: await member.settings.get() }));
  routes.async(MembershipMethods.setSettings, async ({ settings }, { call, who }) => {
    const author = authorOf(call.peer, who);
    const stored = await member.settings.set(settings, call);
    const changed = stored.filter(({ name }) => settings.some((one) => one.name === name));
    audit?.record("settings-changed", author, { settings: changed });
    return { settings: stored };
  });
  routes.stream(MembershipMethods.watch, (stream) =>
    streams.serve(stream, ({ id }, signal, keepChecking) => {
      keepChecking((auth, who) => auth.checkUser(who));
      return sendChanges(context, stream, id, signal);
    }),
  );
}
