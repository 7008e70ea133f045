/** What a service manager adds to the settings. */
export interface ServiceFacts {
  /** The process that it runs now, or 0. */
  readonly pid: number;
  /** The member gets the right to listen at ports below 1024. */
  readonly mayUseLowPorts: boolean;
  /** The lowest of its limits for memory, or Infinity. */
  readonly memoryBytes: number;
  /** Tells whether it creates this path before the start, or gives it to the user of the member. */
  readonly prepares: (path: string) => boolean;
  /** If a protection of the unit hides this path or makes it read-only, returns the cause and the remedy. */
  readonly whyDenied: (path: string, use: "read" | "write") => string | undefined;
}

/** For a member that is started from a shell. */
export const noService: ServiceFacts = {
  pid: 0,
  mayUseLowPorts: false,
  memoryBytes: Number.POSITIVE_INFINITY,
  prepares: () => false,
  whyDenied: () => undefined,
};
