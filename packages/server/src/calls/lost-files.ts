/** Decides which calls a member refuses after its files were deleted. */
import { KVMethods, unproposed } from "@quorate/api";
import type { Call, UnaryCall } from "@quorate/base";
import { isEtcdGoClient, type Method } from "@quorate/calls";
import { decodeTxn, isReadOnlyTxn } from "@quorate/state";
import type { CallContext } from "./context.ts";
import { isEstablished, RedirectError } from "./redirect-rules.ts";

/**
 * Refuses a call that changes keys, leases or users, if the member has lost its files. An operator needs the calls that
 * change the cluster to replace the member.
 *
 * @returns undefined if the call may go on at once. Otherwise a promise that resolves only for a read-only transaction.
 */
export function checkFiles(context: CallContext, call: Call, { changes }: Method): Promise<void> | undefined {
  const explanation = changes === "data" ? context.fileLoss?.whyNoWrites() : undefined;
  return explanation === undefined ? undefined : refuseWrite(context, call, explanation);
}

async function refuseWrite(
  { member, scheduler, fileLoss }: CallContext,
  call: Call,
  explanation: string,
): Promise<void> {
  if (call.path === KVMethods.txn) {
    const request = await scheduler.clients.run(decodeTxn((call as UnaryCall).message, member.options.txnOpsMax));
    if (request !== undefined && isReadOnlyTxn(request)) return;
  }
  const { clock, requestTimeoutMs, stateMachine } = member;
  const { openedMs } = call.peer;
  const outage = { nowMs: clock.nowMs(), ledMs: fileLoss?.intactMs ?? 0, requestTimeoutMs };
  const hasOthers = stateMachine.membership.list().length > 1;
  const mayMove = hasOthers && isEtcdGoClient(call) && openedMs !== undefined && isEstablished(openedMs, outage);
  throw mayMove ? new RedirectError() : unproposed("stopped", { explanation });
}
