/** Asks the cluster for its members, so that the gateway keeps working after all of them were replaced. */
import { type Clock, errorText, type Logger, type Timer } from "@quorate/base";
import { type Client, ClientError, EndpointError, parseEndpoint } from "@quorate/client";
import { type Address, addressText } from "../addresses/address.ts";
import { userAdvice } from "../cluster-check.ts";
import type { MemberAddresses } from "./endpoints.ts";

/** Short, because the gateway loses the cluster if all members are replaced between two reads. */
const intervalMs = 2000;
const urgentMs = 500;

function addressOf(url: string): Address | undefined {
  try {
    const { host, port, unix } = parseEndpoint(url);
    return unix ? undefined : { host, port };
  } catch (error) {
    if (error instanceof EndpointError) return undefined;
    throw error;
  }
}

/**
 * Reads the member list. Learners are left out, because they refuse most requests, and so are members that have not
 * started.
 *
 * @param leadsHere tells whether an address is that of the gateway. Members may advertise it to their clients.
 * @returns for each member the addresses that belong to it alone and to the right cluster.
 * @throws the client's error if no member answers.
 */
export async function readMemberAddresses(
  client: Pick<Client, "memberList" | "findMembers">,
  leadsHere: (address: Address) => Promise<boolean>,
): Promise<MemberAddresses[]> {
  const { members } = await client.memberList();
  const answering = new Set((await client.findMembers()).map(addressOf).map((one) => one && addressText(one)));
  const urls = members.flatMap(({ clientUrls }) => clientUrls);
  const lists: MemberAddresses[] = [];
  for (const { isLearner, clientUrls } of members) {
    if (isLearner || clientUrls.length === 0) continue;
    const usable: Address[] = [];
    for (const url of clientUrls) {
      const address = addressOf(url);
      if (address === undefined || !answering.has(addressText(address))) continue;
      // By default, all members advertise localhost.
      const isShared = urls.indexOf(url) !== urls.lastIndexOf(url);
      if (!isShared && !(await leadsHere(address))) usable.push(address);
    }
    lists.push(usable);
  }
  return lists;
}

export interface FollowerOptions {
  readonly read: () => Promise<readonly MemberAddresses[]>;
  readonly onMembers: (members: readonly MemberAddresses[]) => void;
  readonly logger: Logger;
  readonly clock: Clock;
}

/** Reads the members every two seconds, and sooner on request. */
export class MemberFollower {
  readonly #options: FollowerOptions;
  #timer: Timer | undefined;
  #isReading = false;
  #isUrgent = false;
  /** False after a failure, so that only the first one is logged. */
  #isWorking = true;

  constructor(options: FollowerOptions) {
    this.#options = options;
  }

  /** Reads the members for the first time. */
  start(): void {
    this.#read();
  }

  /** Reads the members again within a second. Calls in between have no effect. */
  readSoon(): void {
    if (this.#isUrgent) return;
    this.#isUrgent = true;
    if (!this.#isReading) this.#schedule();
  }

  #schedule(): void {
    this.#timer?.cancel();
    const delayMs = this.#isUrgent ? urgentMs : intervalMs;
    this.#timer = this.#options.clock.startTimer(delayMs, () => this.#read());
  }

  #read(): void {
    this.#isReading = true;
    this.#isUrgent = false;
    this.#options.read().then(
      (members) => this.#finish(members),
      (error: unknown) => this.#finish(undefined, error),
    );
  }

  #finish(members: readonly MemberAddresses[] | undefined, error?: unknown): void {
    this.#isReading = false;
    if (members === undefined) this.#warn(error);
    else this.#options.onMembers(members);
    this.#isWorking = members !== undefined;
    this.#schedule();
  }

  #warn(error: unknown): void {
    if (!this.#isWorking) return;
    const message = "cannot read the member list; the gateway keeps its endpoints until a member answers";
    const reason = error instanceof ClientError ? error.explanation : undefined;
    this.#options.logger.log("warn", message, { error: errorText(error), reason, advice: userAdvice(error) });
  }
}
