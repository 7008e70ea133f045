import { deadlinesFor, type MemberId, newScheduler, noMember, silentLogger, TaskGroup } from "@quorate/base";
import { VirtualClock } from "@quorate/base/testing";
import { PeerRpcClient } from "../peer-rpc/client.ts";
import type { MemberContext } from "../context.ts";

/** The fields of a context that a test needs. Their values may be partial too. */
export type ContextFields = Partial<Omit<MemberContext, "options" | "membership" | "node" | "link" | "storage">> & {
  readonly options?: object;
  readonly membership?: object;
  readonly node?: object;
  readonly link?: object;
  readonly storage?: object;
};

/** Returns a context for the test of one part of a member. Fields that are neither given nor set here are missing. */
export function partialContext(fields: ContextFields): MemberContext {
  const clock = fields.clock ?? new VirtualClock();
  let rpc: PeerRpcClient | undefined;
  const fail =
    fields.fail ??
    ((error: unknown): never => {
      throw error;
    });
  const defaults = {
    localId: 1n as MemberId,
    clock,
    scheduler: newScheduler(clock),
    // A test may change the options before the first call.
    get rpc() {
      rpc ??= new PeerRpcClient({ clock, peerRpc: fields.peerRpc }, deadlinesFor(fields.options ?? {}));
      return rpc;
    },
    logger: silentLogger,
    lead: noMember,
    requestTimeoutMs: 7_000,
    schedule: () => undefined,
    fail,
    tasks: new TaskGroup(clock, fail),
    serviceTasks: new TaskGroup(clock, fail),
  };
  // Copy getters as getters.
  return Object.defineProperties(defaults, Object.getOwnPropertyDescriptors(fields)) as unknown as MemberContext;
}
