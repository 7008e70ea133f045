/** Decides which calls a member refuses after its files were deleted. */
import { ElectionMethods, KVMethods, unproposed } from "@quorate/api";
import type { Call, UnaryCall } from "@quorate/base";
import { isEtcdGoClient, type Method, methods } from "@quorate/calls";
import { decodeTxn, isReadOnlyTxn } from "@quorate/state";
import type { CallContext } from "./context.ts";
import { isEstablished, RedirectError } from "./redirect-rules.ts";

/** An operator needs the other services to replace the member. */
const dataService = /\.(KV|Lease|Auth|Lock|Election)\//;

const dataWrites: ReadonlySet<string> = new Set(
  [...methods.values()]
    .filter(({ path, repeat }) => repeat === "write" && dataService.test(path) && path !== ElectionMethods.leader)
    .map(({ path }) => path),
);

/**
 * Refuses a call that changes keys, leases or users, if the member has lost its files.
 *
 * @returns undefined if the call may go on at once. Otherwise a promise that resolves only for a read-only transaction.
 */
export function checkFiles(context: CallContext, call: Call, { path }: Method): Promise<void> | undefined {
  const explanation = dataWrites.has(path) ? context.fileLoss?.whyNoWrites() : undefined;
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
