/** Calls the handlers of a program from work in the background. */

/** Receives the problems of work in the background. Without one, they are warnings of the process. */
export type OnError = (error: Error) => unknown;

const warn = (thrown: unknown): void => process.emitWarning(thrown instanceof Error ? thrown : String(thrown));

/** If the handler throws or rejects, its error becomes a warning of the process. */
export function notify<Args extends unknown[]>(handler: ((...args: Args) => unknown) | undefined, ...args: Args): void {
  new Promise((resolve) => resolve(handler?.(...args))).catch(warn);
}

export function report(onError: OnError | undefined, error: Error): void {
  notify(onError ?? warn, error);
}

/** Returns a handler that reports only its first error. */
export function reportingOnce(onError: OnError | undefined): (error: Error) => void {
  let isReported = false;
  return (error) => {
    if (!isReported) report(onError, error);
    isReported = true;
  };
}
