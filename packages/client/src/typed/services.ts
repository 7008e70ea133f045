/** Service discovery, with the keys and values of the package `naming/endpoints` of Go's clientv3. */
import type { Calls } from "./calls.ts";
import { json, type StandardSchema } from "./codecs.ts";
import type { Entry } from "./entries.ts";
import type { FollowOptions } from "./follow.ts";
import { type CallLimits, checkFunction, checkInteger, checkName, checkOptions, limitNames } from "./input.ts";
import { Keyspace } from "./keyspace.ts";
import { type RegisterOptions, stayRegistered } from "./lasting-registration.ts";
import { type NewInstance, type Registration, toRecord } from "./registrations.ts";

/** One process that offers a service. */
export interface Instance {
  /** The last part of its key. */
  readonly id: string;
  readonly address: string;
  /** Any JSON value. */
  readonly metadata?: unknown;
}

/** Go's form. `Op` is 0 for "add". */
interface Stored {
  readonly Op: number;
  readonly Addr: string;
  readonly Metadata: unknown;
}

const schema: StandardSchema<Stored, Stored> = {
  "~standard": {
    validate: (value) =>
      typeof (value as Partial<Stored> | null)?.Addr === "string"
        ? { value: value as Stored }
        : { issues: [{ message: "it has no Addr, so it describes no instance of a service" }] },
  },
};

function serviceKeys(calls: Calls, service: string): Keyspace<Stored> {
  checkName("the name of the service", service);
  return new Keyspace(calls, `${service}/`, json(schema));
}

const toInstance = ({ key: id, value: { Addr: address, Metadata: metadata } }: Entry<Stored>): Instance =>
  metadata === null || metadata === undefined ? { id, address } : { id, address, metadata };

/** Registers and finds the instances of services. Keys with other values are left out. */
export class Services {
  readonly #calls: Calls;

  /** @internal */
  constructor(calls: Calls) {
    this.#calls = calls;
  }

  /**
   * Announces an instance until the registration or the client is closed. It returns automatically after its lease or its key
   * was lost. The call resolves after the first registration.
   */
  async register(service: string, instance: NewInstance, options: RegisterOptions = {}): Promise<Registration> {
    checkOptions("services.register", options, [...limitNames, "ttlSeconds", "onError"]);
    checkInteger("ttlSeconds", options.ttlSeconds, 1);
    checkFunction("onError", options.onError);
    return await stayRegistered(this.#calls, await toRecord(service, instance), options);
  }

  /** Returns the instances that are registered now. */
  async list(service: string, options?: CallLimits): Promise<Instance[]> {
    checkOptions("services.list", options);
    const entries = serviceKeys(this.#calls, service).list({ ...options, onInvalid: () => undefined });
    return (await entries.toArray()).map(toInstance);
  }

  /** Yields all instances, sorted by `id`: at once, and again after each change. */
  async *follow(
    service: string,
    options: Omit<FollowOptions, "prefix"> = {},
  ): AsyncGenerator<Instance[], void, undefined> {
    checkOptions("services.follow", options, [...limitNames, "onError", "onStale"]);
    const follower = serviceKeys(this.#calls, service).follow(options);
    try {
      for await (const _ of follower) {
        yield [...follower.current.values()].map(toInstance).sort((a, b) => (a.id < b.id ? -1 : 1));
      }
    } finally {
      await follower.close();
    }
  }
}
