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
  /** Returns why it keeps the member from a path, whatever the permissions of that path are, and what to do. */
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
