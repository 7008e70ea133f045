/**
 * Hedged requests to a member with several peer URLs.
 *
 * One URL may drop packets, so the URLs are not tried in turn. One may be a virtual IP that another member holds now, so the
 * fastest answer is not always the right one.
 */
import type { RpcResult, Clock, Timer } from "@quorate/base";
import { NodeClock } from "@quorate/platform";

const realClock = new NodeClock();
const headStartMsMax = 250;
/** After an answer that may be from another server, the remaining URLs get this time for a better one. */
export const secondAnswerMs = 1000;

export interface RacedRequest<T> {
  /** The limit for all URLs together. */
  readonly timeoutMs: number;
  /** Asks one URL. The member may receive the request at each of its URLs. */
  send(url: string, timeoutMs: number): Promise<RpcResult<T>>;
  /** Tells whether an answer may be from another server than the wanted one. */
  isDoubtful?(answer: T): boolean;
  /** Shared by frequent requests. The last winner gets a head start, so that most of them are sent only once. */
  readonly last?: { winner?: string };
}

/** Returns the result for a machine from those for its URLs. It has refused only if all of them have. */
function mostInformative<T>(results: readonly RpcResult<T>[]): RpcResult<T> {
  const unknown = results.filter((result) => result.kind === "unknown");
  const answer = results.find(({ kind }) => kind === "answer");
  return answer ?? unknown.find(({ isOpen }) => isOpen) ?? unknown[0] ?? { kind: "closed" };
}

/** Returns the first answer that is not doubtful, or else the most informative result. */
export function raceUrls<T>(
  urls: readonly string[],
  request: RacedRequest<T>,
  clock: Clock = realClock,
): Promise<RpcResult<T>> {
  const { timeoutMs, last = {} } = request;
  const [first] = urls;
  if (first === undefined) return Promise.resolve({ kind: "closed" });
  if (urls.length === 1) return request.send(first, timeoutMs);
  const endMs = clock.nowMs() + timeoutMs;
  const unasked = new Set(urls);
  const count = unasked.size;
  const losses: RpcResult<T>[] = [];
  const timers: Timer[] = [];
  let hasWinner = false;
  return new Promise<RpcResult<T>>((resolve, reject) => {
    const giveUp = (): void => resolve(mostInformative(losses));
    const onResult = (url: string, result: RpcResult<T>): void => {
      if (hasWinner) return;
      if (result.kind === "answer" && request.isDoubtful?.(result.value) !== true) {
        hasWinner = true;
        last.winner = url;
        return resolve(result);
      }
      if (losses.push(result) === count) return giveUp();
      if (result.kind === "answer") timers.push(clock.startTimer(secondAnswerMs, giveUp));
      askAll();
    };
    const askOne = (url: string): void => {
      unasked.delete(url);
      request
        .send(url, Math.max(1, Math.ceil(endMs - clock.nowMs())))
        .then((result) => onResult(url, result))
        .catch(reject);
    };
    const askAll = (): void => {
      for (const url of unasked) askOne(url);
    };
    if (last.winner === undefined || !unasked.has(last.winner)) return askAll();
    timers.push(clock.startTimer(Math.min(headStartMsMax, timeoutMs / 4), askAll));
    askOne(last.winner);
  }).finally(() => {
    for (const timer of timers) timer.cancel();
  });
}
