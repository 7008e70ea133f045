/** Calls that several tests of leases use. */
import type { AnswerStream } from "./answer-stream.ts";
import type { Answer } from "./answers.ts";
import type { TestServer } from "./versions.ts";

/** An answer to a renewal. */
export interface KeepAliveAnswer {
  readonly header: { readonly revision: number } | undefined;
  readonly id: string;
  readonly ttl: number;
}

/** The answer of LeaseTimeToLive. */
export interface TimeToLiveAnswer {
  readonly id: string;
  readonly ttl: number;
  readonly grantedTtl: number;
  readonly keys: readonly string[];
}

let lastId = 1000;

/** Returns a lease ID that no other test of the file uses. It is the same on all servers. */
export function newId(): number {
  lastId += 1;
  return lastId;
}

/** The ID of a lease that does not exist. */
export const unknownId = 987_654;

export const notFound: Answer = { code: 5, message: "etcdserver: requested lease not found" };

export const grant = (server: TestServer, id: number | string, ttl: number | string = 600): Promise<Answer> =>
  server.ask("Lease/LeaseGrant", { id, ttl });

export const revoke = (server: TestServer, id: number | string): Promise<Answer> =>
  server.ask("Lease/LeaseRevoke", { id });

/** Returns the remaining time of a lease, and its keys. */
export async function timeToLive(server: TestServer, id: number | string): Promise<TimeToLiveAnswer> {
  return (await server.ask("Lease/LeaseTimeToLive", { id, keys: true })).body as TimeToLiveAnswer;
}

/** Opens a stream of renewals. */
export const renewals = (server: TestServer): AnswerStream<KeepAliveAnswer> => server.stream("Lease/LeaseKeepAlive");

/** Returns the IDs of all leases, in the order of the server. */
export async function listLeases(server: TestServer): Promise<string[]> {
  const { body } = await server.ask("Lease/LeaseLeases", {});
  return (body as { leases: { id: string }[] }).leases.map(({ id }) => id);
}

/** A lease that is overdue by a second also has the time -1, although its revocation is not applied yet. */
export async function hasEnded(server: TestServer, id: number | string): Promise<boolean> {
  const { ttl, grantedTtl } = await timeToLive(server, id);
  return ttl === -1 && grantedTtl === 0;
}
