import { deadlinesFor, type MemberId, newScheduler, noMember, silentLogger, TaskGroup } from "@quorate/base";
import { VirtualClock } from "@quorate/base/testing";
import { Machines } from "../peer-rpc/machines.ts";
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
  let machines: Machines | undefined;
  const fail =
    fields.fail ??
    ((error: unknown): never => {
      throw error;
    });
  const defaults = {
    localId: 1n as MemberId,
    clock,
    scheduler: newScheduler(clock),
    // A test may change the options before the first question.
    get machines() {
      machines ??= new Machines({ clock, directory: fields.directory }, deadlinesFor(fields.options ?? {}));
      return machines;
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
