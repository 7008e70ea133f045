/** Chooses the endpoint of each new connection. */
import type { Random } from "@quorate/base";
import { type Address, addressText, type GivenEndpoint } from "../addresses/address.ts";

/** The addresses of one member at which it answers. Empty if there are none. */
export type MemberAddresses = readonly Address[];

export class GatewayEndpoint {
  readonly given: GivenEndpoint;
  /** `host:port` */
  readonly text: string;
  /** False after a failed dial, until a dial succeeds. */
  isActive = true;
  /** False for a given endpoint that belongs to no member any more. */
  isMember = true;
  /** The number of the last connection that chose this endpoint. */
  lastChoice = 0;

  constructor(given: GivenEndpoint) {
    this.given = given;
    this.text = addressText(given);
  }

  isAt({ host, port }: Address): boolean {
    const { given } = this;
    return this.text === addressText({ host, port }) || (given.ip === host && given.port === port);
  }
}

/** Returns the elements with the lowest measure. */
function lowest<T>(list: readonly T[], measure: (element: T) => number): readonly T[] {
  const least = list.reduce((value, element) => Math.min(value, measure(element)), Number.POSITIVE_INFINITY);
  return list.filter((element) => measure(element) === least);
}

/** Former members are used only if no member works, and inactive endpoints only if nothing else is left. */
function rank({ isActive, isMember }: GatewayEndpoint): number {
  if (!isActive) return 2;
  return isMember ? 0 : 1;
}

/** Of this number of connections, about one goes to endpoints with weight 0 if others have a weight. As in etcd. */
const weightlessShare = 100;

/** The given endpoints, and the members that the gateway has learnt from the cluster. */
export class Endpoints {
  readonly #given: readonly GatewayEndpoint[];
  readonly #random: Random;
  #learnt: readonly GatewayEndpoint[] = [];
  #choices = 0;

  /** @param given at least one. */
  constructor(given: readonly GivenEndpoint[], random: Random) {
    this.#given = given.map((endpoint) => new GatewayEndpoint(endpoint));
    this.#random = random;
  }

  get all(): readonly GatewayEndpoint[] {
    return [...this.#given, ...this.#learnt];
  }

  /** The endpoints that new connections use while they work. */
  get members(): readonly GatewayEndpoint[] {
    return this.all.filter((endpoint) => endpoint.isMember);
  }

  /**
   * Returns the endpoint for the next attempt of a connection: by priority and weight, otherwise in turn.
   *
   * @param tried the endpoints that this connection has tried already.
   * @returns undefined if no endpoint is left.
   */
  choose(tried: ReadonlySet<GatewayEndpoint>): GatewayEndpoint | undefined {
    const left = this.all.filter((endpoint) => !tried.has(endpoint));
    const chosen = this.#byWeight(lowest(lowest(left, rank), ({ given }) => given.priority));
    this.#choices += 1;
    if (chosen !== undefined) chosen.lastChoice = this.#choices;
    return chosen;
  }

  #byWeight(equal: readonly GatewayEndpoint[]): GatewayEndpoint | undefined {
    const weightless = equal.filter(({ given }) => given.weight === 0);
    const total = equal.reduce((sum, { given }) => sum + given.weight, 0);
    if (total === 0 || (weightless.length > 0 && this.#random.below(weightlessShare) === 0)) {
      return lowest(weightless, ({ lastChoice }) => lastChoice)[0];
    }
    let point = this.#random.below(total);
    return equal.find(({ given }) => {
      point -= given.weight;
      return point < 0;
    });
  }

  /**
   * Adds new members, and drops learnt addresses of removed ones. A given endpoint that belongs to no member becomes a
   * last resort, but only when an address of every member is known. Until then, it may be the only way to a member.
   *
   * @param members the members that can serve any request.
   */
  follow(members: readonly MemberAddresses[]): void {
    const current = new Set<GatewayEndpoint>();
    const learnt: GatewayEndpoint[] = [];
    for (const addresses of members) {
      const known = this.#given.filter((endpoint) => addresses.some((address) => endpoint.isAt(address)));
      for (const endpoint of known) current.add(endpoint);
      const [first] = addresses;
      if (known.length === 0 && first !== undefined) learnt.push(this.#learn(first));
    }
    this.#learnt = learnt;
    const isComplete = members.length > 0 && members.every((addresses) => addresses.length > 0);
    for (const endpoint of this.#given) endpoint.isMember = !isComplete || current.has(endpoint);
  }

  /** A member without a SRV record gets the values of the record with the lowest rank. */
  #learn(address: Address): GatewayEndpoint {
    const known = this.#learnt.find((endpoint) => endpoint.isAt(address));
    if (known !== undefined) return known;
    const records = this.#given.map(({ given }) => given);
    const { priority, weight } = records.reduce((last, next) => (next.priority > last.priority ? next : last));
    return new GatewayEndpoint({ ...address, priority, weight });
  }
}
