/** The plain client of the matrix. It has watches at each member, through gRPC and JSON, and never resumes one. */
import { type Scope, type ServerMember, waitFor } from "../../support/index.ts";
import { plainProtocols, PlainWatch } from "../../support/plain-watch.ts";
import { type PlainRecord, plainFailures } from "./plain-verdict.ts";
import type { CaseOutcome } from "./verdict.ts";

/** Only `end` writes this key. Go's clients keep writing others with the same prefix. */
const lastKey = "steady/last";
const ranges = { quiet: { key: lastKey }, busy: { key: "steady/", rangeEnd: "steady0" } } as const;

async function post<Answer>({ clientUrl }: ServerMember, route: string, body: object, token?: string): Promise<Answer> {
  const headers = token === undefined ? {} : { authorization: token };
  const signal = AbortSignal.timeout(10_000);
  const response = await fetch(`${clientUrl}/v3/${route}`, {
    method: "POST",
    body: JSON.stringify(body),
    headers,
    signal,
  });
  if (!response.ok) throw new Error(`${route}: ${await response.text()}`);
  return (await response.json()) as Answer;
}

export class PlainClient {
  readonly #user: string | undefined;
  readonly #watches: (Pick<PlainRecord, "endpoint" | "name"> & { readonly watch: PlainWatch })[] = [];

  /** @param user the name and the password, with a colon between them. */
  constructor(user: string | undefined) {
    this.#user = user;
  }

  /** @param members by their roles. */
  async open(scope: Scope, members: Readonly<Record<string, ServerMember>>): Promise<void> {
    for (const [endpoint, member] of Object.entries(members)) {
      const token = await this.#logIn(member);
      for (const protocol of plainProtocols) {
        for (const [pace, range] of Object.entries(ranges)) {
          const watch = await PlainWatch.open(scope, { protocol, clientUrl: member.clientUrl, token, ...range });
          this.#watches.push({ endpoint, name: `${protocol}, ${pace}`, watch });
        }
      }
    }
  }

  async #logIn(member: ServerMember): Promise<string | undefined> {
    if (this.#user === undefined) return undefined;
    const [name, password] = this.#user.split(":");
    return (await post<{ token: string }>(member, "auth/authenticate", { name, password })).token;
  }

  /** Writes a key at `member`, and waits until each watch has that event or is over. */
  async end(member: ServerMember): Promise<Pick<CaseOutcome, "failures" | "plainResponses">> {
    const put = async (): Promise<{ header: { revision: string } }> =>
      await post(member, "kv/put", { key: btoa(lastKey) }, await this.#logIn(member));
    const revision = Number((await waitFor("a write after the fault", put, { timeoutMs: 60_000 })).header.revision);
    const areDone = (): boolean => this.#watches.every(({ watch }) => watch.isOver || watch.has(revision));
    // A watch without the event is a result.
    await waitFor("the last event", areDone).catch(() => undefined);
    const records = this.#watches.map(({ watch, ...names }) => {
      return { ...names, responses: [...watch.responses], isWaiting: !watch.isOver && !watch.has(revision) };
    });
    const plainResponses: Record<string, number> = {};
    for (const { kind } of records.flatMap(({ responses }) => responses))
      plainResponses[kind] = (plainResponses[kind] ?? 0) + 1;
    return { failures: plainFailures(records), plainResponses };
  }
}
