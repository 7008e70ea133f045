import { type Clock, errorText, type Logger, type Timer } from "@quorate/base";

/** Work that runs again and again until it is stopped. */
export interface Repeated {
  stop(): void;
}

/** Runs `work` every `intervalMs`. A run starts only after the one before has ended. Errors are logged. */
export function repeat(
  { clock, logger }: { readonly clock: Clock; readonly logger: Logger },
  intervalMs: number,
  name: string,
  work: () => Promise<void>,
): Repeated {
  let timer: Timer | undefined;
  let isStopped = false;
  const wait = (): void => {
    if (isStopped) return;
    timer = clock.startTimer(intervalMs, () => {
      work()
        .catch((error: unknown) => {
          if (!isStopped) logger.log("warn", `${name} failed`, { error: errorText(error) });
        })
        .finally(wait);
    });
  };
  wait();
  return {
    stop: () => {
      isStopped = true;
      timer?.cancel();
    },
  };
}
