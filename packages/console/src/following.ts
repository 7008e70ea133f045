/** Keeps the console with the members of one cluster, also after its endpoints have failed. */
import { decodeStatusResponse, encodeStatusRequest, MaintenanceMethods, type StatusResponse } from "@quorate/api";
import { Caller, type CallerOptions, Client, type RequestOptions } from "@quorate/client";
import { keepsTls, type Observation } from "@quorate/doctor";

const idleSearchMs = 10_000;

export class FollowingClient extends Client {
  readonly caller: Caller;
  readonly #options: CallerOptions;

  constructor(options: CallerOptions) {
    const caller = new Caller({ ...options, followMembers: true, oneCluster: true });
    caller.keepsStatusConnections = true;
    super(caller);
    this.caller = caller;
    this.#options = options;
  }

  /** For a connection to a single member. An address of another cluster gets no password and no call. */
  get singleOptions(): CallerOptions {
    return { ...this.#options, oneCluster: this.caller.clusterId ?? true };
  }

  /** Learns the members until the client closes, because a page may open only after the endpoints have failed. */
  async keepSearching(): Promise<void> {
    for (; !this.isClosed; await this.caller.pause(idleSearchMs)) {
      // The search needs a token, and does not log in itself.
      await this.memberList(false, { signal: this.caller.closing }).catch(() => undefined);
      await this.caller.findMembers();
    }
  }

  /** Asks the member that is in use. A plain client asks only the given endpoints. */
  override async status(options?: RequestOptions): Promise<StatusResponse> {
    return decodeStatusResponse(
      await this.caller.call(MaintenanceMethods.status, encodeStatusRequest({}), "read", options),
    );
  }
}

/** Returns the endpoints for a command: the given ones that answer for the cluster, or else its other voters. */
export function workingEndpoints({ given, own, members }: Pick<Observation, "given" | "own" | "members">): string[] {
  const endpoints = given.map(({ endpoint }) => endpoint);
  const answering = given.filter((view) => own.includes(view)).map(({ endpoint }) => endpoint);
  const others = members
    .flatMap(({ role, view }) => (role === "voter" && view !== undefined ? view.endpoint : []))
    .filter((endpoint) => keepsTls(endpoint, endpoints));
  return ([answering, others].find(({ length }) => length > 0) ?? endpoints).map(({ text }) => text);
}
