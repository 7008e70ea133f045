/** Asks the server of the console. */
import { useEffect, useState } from "preact/hooks";
import { type Api, newerWritesStatus, unknownOutcomeStatus } from "../src/messages.ts";

type RequestOf<Name extends keyof Api> = Parameters<Api[Name]>[0];
type AnswerOf<Name extends keyof Api> = Awaited<ReturnType<Api[Name]>>;

/** The page has lost its server, which is not the same as a cluster that does not answer. */
export class OfflineError extends Error {}

/** The response to a change is lost, so it may have happened. */
export class LostResponseError extends Error {}

/** A deletion was refused, because another client has written since its preview. */
export class NewerWritesError extends Error {}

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
  if (status === unknownOutcomeStatus) throw new LostResponseError(text.trim());
  if (status === newerWritesStatus) throw new NewerWritesError(text.trim());
  throw new (status === 401 ? OfflineError : Error)(text.trim());
}

/** After a failure, `value` is the last answer. */
export interface Polled<Value> {
  readonly value?: Value | undefined;
  readonly error?: Error | undefined;
}

/**
 * Asks now, and again after each pause while the page is visible.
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
  const [last, setLast] = useState<Polled<AnswerOf<Name>> & { readonly key?: string }>({});
  useEffect(() => {
    let isOver = false;
    let timer: number | undefined;
    const again = (): void => {
      if (!isOver && pauseMs !== undefined) timer = setTimeout(() => (document.hidden ? again() : poll()), pauseMs);
    };
    const poll = (): void => {
      ask(name, request)
        .then(
          (value) => isOver || setLast({ key, value }),
          (error: unknown) =>
            isOver ||
            setLast((old) => ({ key, value: old.key === key ? old.value : undefined, error: error as Error })),
        )
        .then(again, again);
    };
    poll();
    return () => {
      isOver = true;
      clearTimeout(timer);
    };
  }, [key, pauseMs, round]);
  return last.key === key ? last : {};
}
