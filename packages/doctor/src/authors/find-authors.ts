/** Asks all members at the same time who made some revisions. */
import {
  AuthorsMethods,
  type AuthorsResponse,
  decodeAuthorsResponse,
  encodeAuthorsRequest,
  revisionsPerAuthorsRequestMax,
} from "@quorate/api";
import { errorText, hexId } from "@quorate/base";
import { type CallerOptions, type Client, findUsableUrls } from "@quorate/client";
import type { Authorship } from "../finding.ts";
import { askEndpoints, askMember, isDenial, type MemberRequest } from "../each-member.ts";
import { type AuthorsAnswer, type AuthorsAnswers, authorshipOf, unknownAuthor } from "./authorship.ts";

const authorsRequest = (
  revisions: readonly number[],
  signal: AbortSignal | undefined,
): MemberRequest<AuthorsResponse> => ({
  signal,
  unsupported: "it runs etcd, which keeps no authors",
  send: async (caller) => {
    const ask = async (from: number): Promise<AuthorsResponse> => {
      const request = encodeAuthorsRequest({ revisions: revisions.slice(from, from + revisionsPerAuthorsRequestMax) });
      return decodeAuthorsResponse(await caller.call(AuthorsMethods.find, request, "read", { signal }));
    };
    const first = await ask(0);
    for (let from = revisionsPerAuthorsRequestMax; from < revisions.length; from += revisionsPerAuthorsRequestMax) {
      const { header, authors } = await ask(from);
      // A proxy can send each page to another member. The first header then says nothing about the records.
      if (header?.memberId !== first.header?.memberId) first.header = undefined;
      first.authors.push(...authors);
    }
    return first;
  },
});

const notRoot = "only a user with the role root may see authors";

function denialText(error: unknown): string {
  if (isDenial(error)) return notRoot;
  throw error;
}

/** Returns the answers, or why all are missing. */
async function askAll(
  client: Client,
  options: CallerOptions,
  request: MemberRequest<AuthorsResponse>,
): Promise<AuthorsAnswers | string> {
  const status = await client.clusterStatus({ signal: request.signal });
  const ownUrls = await findUsableUrls({ ...options, endpoints: client.endpoints }, status.members);
  const ofEndpoints = options.endpoints.map(async (name): Promise<AuthorsAnswer> => {
    return { name, response: await askEndpoints({ ...options, endpoints: [name] }, request).catch(denialText) };
  });
  const ofMembers = status.members.map(async (member): Promise<AuthorsAnswer> => {
    const response = await askMember(member, ownUrls, options, request).catch(denialText);
    const isForeign = typeof response !== "string" && response.header?.clusterId !== status.header?.clusterId;
    return {
      name: member.name || hexId(member.id),
      response: isForeign ? `a member of another cluster answers at ${member.clientUrls.join()}` : response,
    };
  });
  const [endpoints, members] = await Promise.all([Promise.all(ofEndpoints), Promise.all(ofMembers)]);
  if (endpoints.every(({ response }) => response === notRoot)) return notRoot;
  return { endpoints, members: members.sort((a, b) => a.name.localeCompare(b.name, "en", { numeric: true })) };
}

/**
 * Returns the time and the author of each revision, or why they are unknown. It rejects only if `signal` has fired.
 *
 * @param client lists the members.
 * @param options how to connect to each member. The revisions must have been read from its endpoints just now.
 */
export async function findAuthors(
  client: Client,
  options: CallerOptions,
  revisions: Iterable<number>,
  { signal }: { readonly signal?: AbortSignal | undefined } = {},
): Promise<ReadonlyMap<number, Authorship>> {
  const asked = [...new Set(revisions)];
  if (asked.length === 0) return new Map();
  const answers = await askAll(client, options, authorsRequest(asked, signal)).catch((error: unknown) =>
    isDenial(error) ? notRoot : `no member list: ${errorText(error)}`,
  );
  signal?.throwIfAborted();
  return new Map(
    asked.map((revision, at) => [
      revision,
      typeof answers === "string" ? unknownAuthor(answers) : authorshipOf(answers, revision, at),
    ]),
  );
}
