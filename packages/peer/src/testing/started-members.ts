import { startTransportMember, type TransportMember, type TestMemberOptions } from "./cluster.ts";

/** The members that a test has started, and its cleanup. */
export class StartedMembers {
  readonly #members: TransportMember[] = [];
  readonly #cleanups: (() => void)[] = [];

  async start(id: bigint, options?: TestMemberOptions): Promise<TransportMember> {
    const member = await startTransportMember(id, options);
    this.#members.push(member);
    return member;
  }

  /** Calls `cleanup` before the members are closed. */
  defer(cleanup: () => void): void {
    this.#cleanups.push(cleanup);
  }

  async close(): Promise<void> {
    for (const cleanup of this.#cleanups.splice(0)) cleanup();
    await Promise.all(this.#members.splice(0).map(({ transport }) => transport.close()));
  }
}
