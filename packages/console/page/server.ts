/** Asks the server of the console. */
import { type Context, createContext } from "preact";
import { useContext, useEffect, useState } from "preact/hooks";
import { type Api, deniedStatus, newerWritesStatus, unavailableStatus, unknownOutcomeStatus } from "../src/messages.ts";

type RequestOf<Name extends keyof Api> = Parameters<Api[Name]>[0];
type AnswerOf<Name extends keyof Api> = Awaited<ReturnType<Api[Name]>>;

/** The page has lost its server, which is not the same as a cluster that does not answer. */
export class OfflineError extends Error {}

/** The cluster answers, and refuses the user of the console. */
export class UserRefusedError extends Error {}

/** No member has served the request. */
export class UnavailableError extends Error {}

/** The response to a change is lost, so it may have happened. */
export class LostResponseError extends Error {}

/** A deletion was refused, because another client has written since its preview. */
export class NewerWritesError extends Error {}

const errorsByStatus: Readonly<Record<number, new (message: string) => Error>> = {
  401: OfflineError,
  [deniedStatus]: UserRefusedError,
  [newerWritesStatus]: NewerWritesError,
  [unavailableStatus]: UnavailableError,
  [unknownOutcomeStatus]: LostResponseError,
};

export const withToken = (path: string): string =>
  `${path}?token=${encodeURIComponent(new URLSearchParams(location.search).get("token") ?? "")}`;

export async function ask<Name extends keyof Api>(name: Name, request: RequestOf<Name>): Promise<AnswerOf<Name>> {
  const { status, text } = await fetch(withToken(`/api/${name}`), { method: "POST", body: JSON.stringify(request) })
    .then(async (response) => ({ status: response.status, text: await response.text() }))
    .catch(() => {
      if (name === "change") throw new LostResponseError("The connection to quorate console broke.");
      throw new OfflineError("quorate console does not answer. Start it again, and open the address that it prints.");
    });
  if (status === 200) return JSON.parse(text) as AnswerOf<Name>;
  throw new (errorsByStatus[status] ?? Error)(text.trim() || `The request has failed with the status ${status}.`);
}

/** After a failure, `value` is the last answer. */
export interface Polled<Value> {
  readonly value?: Value | undefined;
  readonly error?: Error | undefined;
  /** `value` was requested before the last change of this page. */
  readonly isOutdated?: boolean;
}

/** Counts the changes that this page has sent. A failed one counts too, because it may have written something. */
export const SentChanges: Context<number> = createContext(0);

/**
 * Asks now, again after each pause while the page is visible, and at once after each change of this page.
 *
 * @param pauseMs undefined asks only once.
 * @param round another value asks again.
 */
export function usePolled<Name extends keyof Api>(
  name: Name,
  request: RequestOf<Name>,
  pauseMs?: number,
  round: number | string = 0,
): Polled<AnswerOf<Name>> {
  const key = JSON.stringify([name, request]);
  const sent = useContext(SentChanges);
  const changes = pauseMs === undefined ? 0 : sent;
  const [last, setLast] = useState<Polled<AnswerOf<Name>> & { readonly key?: string; readonly changes?: number }>({});
  useEffect(() => {
    let isOver = false;
    let timer: number | undefined;
    const again = (): void => {
      if (!isOver && pauseMs !== undefined) timer = setTimeout(() => (document.hidden ? again() : poll()), pauseMs);
    };
    const poll = (): void => {
      ask(name, request)
        .then(
          (value) => isOver || setLast({ key, changes, value }),
          (error: unknown) =>
            isOver || setLast((old) => ({ ...(old.key === key ? old : { key, changes }), error: error as Error })),
        )
        .then(again, again);
    };
    poll();
    return () => {
      isOver = true;
      clearTimeout(timer);
    };
  }, [key, pauseMs, round, changes]);
  if (last.key !== key) return {};
  return last.changes === changes ? last : { ...last, isOutdated: true };
}
